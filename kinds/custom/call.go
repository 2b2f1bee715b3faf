package custom

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"

	"starling.dev/starling/kinds/host"
)

// Hook is a custom loop's step, as its Step object declares it.
type Hook struct {
	Kind   string
	Loop   string
	Claims []string
	// Entries is the entry budget that this step asks for; zero: the default.
	Entries int
	Step    lifecycle.Step
	// NextRun is true if existing objects run the step only when their spec changes.
	NextRun bool
}

// HookOf decodes a Step object with defaults filled in. The catalog has the kinds of the cluster.
func HookOf(c *api.Catalog, name string, f api.Fields) Hook {
	s := decodeStep(f, "spec")
	s.Step = cmp.Or(s.Step, name)
	if s.Where == "" {
		s.Where = WhereExecutor
		if k, ok := c.KindByName(s.Kind); ok && k.OnMachine {
			s.Where = WhereMachine
		}
	}
	return hookOf(s)
}

// callLoop calls the custom loop. It returns an error if the loop writes outputs that it did not
// declare.
func callLoop(ctx context.Context, h host.Host, c host.LoopCall, outputs []string, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	c.Inputs = in
	out, ended := h.CustomLoops().Call(ctx, c)
	if ended != nil && !waiting(ended) {
		return nil, ended
	}
	for _, path := range out.Paths() {
		if !slices.ContainsFunc(outputs, func(p string) bool { return api.Covers(p, path) }) {
			return nil, fmt.Errorf("loop %s returned %s, which step %s does not declare among its outputs", c.Loop, path, c.Step)
		}
		if _, err := api.Canonical(out[path]); err != nil {
			return nil, fmt.Errorf("loop %s returned a value of %s that is not valid JSON: %w", c.Loop, path, err)
		}
	}
	return out, ended
}

// waiting reports whether the error only carries children or a pending state, and is not a failure.
func waiting(err error) bool {
	var owns *lifecycle.Owns
	var pending *lifecycle.Pending
	if errors.As(err, &owns) && owns.Err != nil {
		return errors.As(owns.Err, &pending)
	}
	return owns != nil || errors.As(err, &pending)
}

// Registry is the part of the core's view that knows which Steps and Kinds are in use.
type Registry interface {
	// Misfit returns why a Step is not part of its lifecycle, or why a Kind is not in use as
	// written. It returns "" if there is no problem.
	Misfit(key api.Key) string
}

// Kinds returns the kinds Kind, Step and Target. Each has one step, which reports whether the
// object is in use as written.
func Kinds() []lifecycle.Kind {
	kind := func(table api.Table, loop, doc string) lifecycle.Kind {
		return lifecycle.Kind{
			Table:   table,
			Targets: []lifecycle.Target{{Name: api.TargetReady, Goal: true, Requires: []string{"register"}, Doc: doc}},
			Loops: []lifecycle.Loop{{Name: loop, Steps: []lifecycle.Step{{
				Name:    "register",
				Where:   lifecycle.OnExecutor,
				Reads:   []string{"spec"},
				Outputs: []string{"status.fits"},
				Timeout: 5 * time.Second,
				Decide:  register,
			}}}},
		}
	}

	step := kind(stepTable, LoopSteps, "The step is part of the lifecycle.")
	step.Explainer.Describe = describeStep
	return []lifecycle.Kind{
		kind(kindTable, LoopKinds, "Objects of the kind can be made."),
		step,
		kind(targetTable, LoopSteps, "The target is part of the lifecycle."),
	}
}

// TargetOf decodes a Target object with defaults filled in.
func TargetOf(name string, f api.Fields) (kind string, t lifecycle.Target) {
	return f.String("spec.kind"), lifecycle.Target{
		Name: name, Requires: f.Strings("spec.requires"), After: f.Strings("spec.after"), Doc: f.String("spec.doc"), Goal: f.Bool("spec.goal"),
	}
}

func register(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if r, ok := v.(Registry); ok {
		if why := r.Misfit(in.Key); why != "" {
			return nil, &lifecycle.Error{Code: api.LoopRefused, Message: why, Wait: true, Outputs: lifecycle.Outputs{"status.fits": "false"}}
		}
	}
	return lifecycle.Outputs{"status.fits": "true"}, nil
}
