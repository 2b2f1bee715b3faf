package custom

import (
	"context"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/kinds/host"
)

// Lifecycle returns the lifecycle that a Kind object, with defaults filled in, defines for the
// objects of its kind. Custom loops run all of its steps on the object's executor.
func Lifecycle(kind string, f api.Fields) (targets []lifecycle.Target, list []lifecycle.Loop) {
	steps := f.Keys("spec.steps")
	full := func(names []string) []string { return fullNames(f, names) }
	var all []string
	for _, name := range steps {
		s := decodeStep(f, api.Child("spec.steps", name))
		s.Kind, s.Step, s.Where = kind, name, WhereExecutor
		s.After, s.Requires = full(s.After), full(s.Requires)
		h := hookOf(s)
		all = append(all, h.Step.Name)
		list = AddStep(list, h)
	}
	for _, name := range f.Keys("spec.targets") {
		at := api.Child("spec.targets", name)
		targets = append(targets, lifecycle.Target{
			Name: name, Requires: full(f.Strings(at + ".requires")), Doc: f.String(at + ".doc"), Goal: !f.Has(at+".goal") || f.Bool(at+".goal"),
		})
	}
	if !slices.ContainsFunc(targets, func(t lifecycle.Target) bool { return t.Name == api.TargetReady }) {
		targets = append(targets, lifecycle.Target{Name: api.TargetReady, Goal: true, Requires: all, Doc: "Every step of the Kind is done."})
	}
	return targets, list
}

// fullNames adds the loop's name to the steps of the Kind itself, which it may call by their short
// names.
func fullNames(f api.Fields, names []string) []string {
	for i, name := range names {
		if at := api.Child("spec.steps", name); !strings.Contains(name, ":") && f.Has(at+".loop") {
			names[i] = api.LoopStep(f.String(at+".loop"), name)
		}
	}
	return names
}

// AddStep adds a step to its loop, and creates the loop if necessary.
func AddStep(list []lifecycle.Loop, h Hook) []lifecycle.Loop {
	i := slices.IndexFunc(list, func(l lifecycle.Loop) bool { return l.Name == h.Loop })
	if i < 0 {
		return append(list, lifecycle.Loop{Name: h.Loop, Claims: h.Claims, Entries: h.Entries, Steps: []lifecycle.Step{h.Step}})
	}
	l := &list[i]
	l.Entries = max(l.Entries, h.Entries)
	l.Steps = append(slices.Clone(l.Steps), h.Step)
	l.Claims = append(slices.Clone(l.Claims), h.Claims...)
	return list
}

// Unfit returns the lifecycle of a kind whose Kind is inconsistent. Its objects are kept and shown,
// but wait until somebody corrects the Kind.
func Unfit(kind, why string) ([]lifecycle.Target, []lifecycle.Loop) {
	name := api.LoopStep(LoopKinds, "fits")
	refuse := func(lifecycle.View, lifecycle.Inputs) (lifecycle.Outputs, error) {
		return nil, &lifecycle.Error{Code: api.LoopRefused, Wait: true, Message: KindObject(kind).String() + " is inconsistent: " + why}
	}
	return []lifecycle.Target{{Name: api.TargetReady, Goal: true, Requires: []string{name}}},
		[]lifecycle.Loop{{Name: LoopKinds, Steps: []lifecycle.Step{{Name: name, Timeout: 5 * time.Second, Consults: []string{"Kind"}, Decide: refuse}}}}
}

// hookOf converts the declaration of a step in a Step or a Kind into a step for the engine.
func hookOf(s StepSpec) Hook {
	call := host.LoopCall{Kind: s.Kind, Loop: s.Loop, Step: s.Step}
	step := lifecycle.Step{
		Name: api.LoopStep(s.Loop, s.Step), After: s.After, Before: s.Before, Requires: s.Requires, RequiredBy: s.RequiredBy,
		Wants: s.Wants, WantedBy: s.WantedBy,
		Reads: s.Reads, Consults: s.Consults, Outputs: s.Outputs, Timeout: s.Timeout, Every: s.Every, Where: lifecycle.OnMachine,
		Children: s.Children, Authors: s.Authors,
		Do: host.Do(func(ctx context.Context, h host.Host, in lifecycle.Inputs) (lifecycle.Outputs, error) {
			out, err := callLoop(ctx, h, call, s.Outputs, in)
			return out, named(err, s, in)
		}),
	}
	if s.Children != "" {
		step.Reads = append(slices.Clone(s.Reads), api.Join("children", s.Loop))
	}
	if s.Where == WhereExecutor {
		step.Where = lifecycle.OnExecutor
	}
	if s.Undo {
		back := call
		back.Undo = true
		step.Undo = host.Undo(func(ctx context.Context, h host.Host, in lifecycle.Inputs) error {
			_, err := callLoop(ctx, h, back, nil, in)
			return err
		})
	}
	return Hook{Kind: s.Kind, Loop: s.Loop, Claims: s.Claims, Entries: int(s.Entries), Step: step, NextRun: s.Existing == ExistingNextRun}
}
