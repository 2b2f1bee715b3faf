package peer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// ObjectPlan is the effect that an edit would have on one object.
type ObjectPlan struct {
	Outcome Outcome
	Diff    []api.FieldDiff
	Steps   []lifecycle.PlanStep
	// Concerns describes the effect of a Kind or a Step on existing objects.
	Concerns []string
	Moves    []Move
	// From and To are the machines before and after; equal if the object stays.
	From, To string
}

// Plan returns the effects that an author's change set would have, without writing it.
func (c *Core) Plan(author string, edits []Edit) ([]ObjectPlan, *api.Error) {
	edits, err := c.writes.complete(edits)
	if err != nil {
		return nil, err
	}
	next, err := c.writes.preview(edits)
	if err != nil {
		return nil, err
	}
	plans, changes := make([]ObjectPlan, len(edits)), make([]change, len(edits))
	together := map[api.Key]*lifecycle.Object{}
	for i, edit := range edits {
		ch, outcome, err := c.writes.prepare(next, edit)
		if err != nil {
			return nil, err
		}
		plans[i].Outcome = outcome
		changes[i] = c.change(&plans[i], next, edit, author, ch)
		after := changes[i].after
		after.Deleted = edit.Deletes()
		together[edit.Key] = &after
	}
	if err := cmp.Or(checkQuotas(c.writes, edits), checkSync(c.writes, edits)); err != nil {
		return nil, err
	}
	planner := c.engine.Planner(together)
	for i, edit := range edits {
		p, ch := &plans[i], &changes[i]
		p.Steps, p.From = planner.Plan(&ch.kind, ch.before, &ch.after, ch.goal)
		p.To = p.From
		for _, s := range p.Steps {
			if _, ok := s.Outputs["status.machine"]; ok {
				p.To = api.Fields(s.Outputs).String("status.machine")
			}
		}
		if p.Outcome.Result != "unchanged" {
			p.Moves = c.moves(edit.Key, together)
			p.Concerns = append(c.impact(next, edit), c.effectsOnUsers(edit.Key, p.Diff)...)
			p.Concerns = append(p.Concerns, c.effectsOnMounters(next, edit.Key, together)...)
			p.Concerns = append(p.Concerns, effectsOfSelectors(c, edit.Key, together)...)
			p.Concerns = append(p.Concerns, c.effectsOnChildren(next, ch, p.Diff, together)...)
		}
	}
	return plans, nil
}

// effectsOnChildren describes the rollout of an edit, by the plans for its children.
func (c *Core) effectsOnChildren(next preview, ch *change, diff []api.FieldDiff, together map[api.Key]*lifecycle.Object) (list []string) {
	r := ch.kind.Rollout
	if r == nil || r.Pace == nil || ch.goal != api.TargetReady || !slices.ContainsFunc(diff, func(d api.FieldDiff) bool { return r.Covers(d.Path) }) {
		return nil
	}
	children := slices.DeleteFunc(c.Cluster(nil).Children(ch.before, ch.kind.Table.Parent), func(s lifecycle.ChildState) bool { return s.Object.Deleted })
	if len(children) == 0 {
		return nil
	}
	steps := c.planChildren(next, r, children, r.Child(&ch.after, c.Cluster(together)), together)
	fields := ch.after.Fields.Clone()
	if ch.kind.Derive != nil {
		maps.Copy(fields, ch.kind.Derive(&ch.after, c.Cluster(together)))
	}
	effect, pace := "keep running", r.Pace(fields)
	for _, s := range steps {
		switch {
		case s.Blocked != "":
			list = append(list, "a changed pod would wait: "+s.Blocked)
		case s.Step != "container" || s.Action == "stay":
		case changesLease(s):
			effect, pace = "restart", "all at once, since their volumes gain or lose their leases"
		case changesSync(s, ch.after.Key.Namespace, together):
			effect, pace = "restart", "all at once, since sync is turned on or off for their volumes"
		case len(s.Because) > 0 && !slices.ContainsFunc(s.Because, func(path string) bool { return !api.Below(path, "status.images") }):
			effect = "restart if their images change"
		default:
			effect = "restart"
		}
	}
	return append(slices.Compact(list), fmt.Sprintf("the containers of its pods (%d) %s; %s", len(children), effect, pace))
}

// planChildren returns the steps by which children would get a spec. One child stands for all that run the same images.
func (c *Core) planChildren(
	next preview, r *lifecycle.Rollout, children []lifecycle.ChildState, wanted api.Fields, together map[api.Key]*lifecycle.Object,
) (steps []lifecycle.PlanStep) {
	ready := slices.DeleteFunc(slices.Clone(children), func(s lifecycle.ChildState) bool { return !s.Ready })
	if len(ready) == 0 {
		ready = children[:1]
	}

	planned := map[string]bool{}
	for _, child := range ready {
		before := child.Object
		images := fmt.Sprint(before.Results["image"].Outputs.Sub("status.images"))
		if planned[images] {
			continue
		}
		planned[images] = true

		spec := before.Fields.Clone()
		maps.DeleteFunc(spec, func(path, _ string) bool {
			return (r.Covers(path) && !api.Below(path, api.ParentPath)) || path == podkind.FieldPins
		})
		maps.Copy(spec, wanted)

		kind, after := next.Kinds[before.Key.Kind].Kind, *before
		after.Fields, after.Rev = kind.Effective(spec), after.Rev+1
		more, _ := c.engine.Planner(together).Plan(&kind, before, &after, c.engine.GoalOf(&kind, after.Fields))
		steps = append(steps, more...)
	}
	return steps
}

// changesLease reports whether a step would run again because a volume's failover is turned on or off.
func changesLease(s lifecycle.PlanStep) bool {
	return slices.ContainsFunc(s.Because, func(path string) bool { return api.Below(path, "status.leases") })
}

// effectsOnMounters names the pods that an edit of their volume restarts, unless the change set has a plan for them.
func (c *Core) effectsOnMounters(next preview, edited api.Key, together map[api.Key]*lifecycle.Object) (list []string) {
	for _, o := range c.Cluster(nil).Users(edited) {
		kind := next.Kinds[o.Key.Kind].Kind
		if !kind.Table.HasContainers || o.Deleted || together[o.Key] != nil {
			continue
		}

		steps, _ := c.engine.Planner(together).Plan(&kind, o, o, c.engine.GoalOf(&kind, o.Fields))
		if slices.ContainsFunc(steps, changesLease) {
			list = append(list, o.Key.String()+": its containers restart, since the volume gains or loses its lease")
		} else if slices.ContainsFunc(steps, func(s lifecycle.PlanStep) bool { return changesSync(s, edited.Namespace, together) }) {
			list = append(list, o.Key.String()+": its containers restart, since sync is turned on or off")
		}
	}
	return list
}

// change is an object before and after an edit.
type change struct {
	kind   registry.Compiled
	before *lifecycle.Object
	after  lifecycle.Object
	goal   string
}

// change returns an object before and after an edit, and records the difference in its plan.
func (c *Core) change(p *ObjectPlan, next preview, edit Edit, author string, ch crdt.Change) change {
	kind := next.Kinds[ch.Object.Kind].Kind
	before := c.engine.Known(ch.Object)
	if before == nil || p.Outcome.Result == "created" {
		// Names of pods contain the beginning of the ID, so it needs the usual length.
		before = &lifecycle.Object{Key: edit.Key, ID: "000000000new", Fields: api.Fields{}, Results: map[string]lifecycle.Result{}}
	}
	written, after := api.Fields{}, *before
	after.Left = map[string]api.Fields{}
	o, ok := c.engine.Live(ch.Object)
	if ok {
		written = api.Fields(o.Values())
		maps.Copy(after.Left, kind.Left(o))
	}
	wanted := written.Clone()
	registry.Apply(wanted, ch.Ops)
	p.Diff = api.Diff(written, wanted)
	after.Fields = kind.Effective(wanted)
	after.Rev++
	after.Revisions = kind.Continue(before.Revisions, written, crdt.Rev{Number: after.Rev, Ops: ch.Ops})
	for step, authors := range kind.Graph.Listening() {
		if authors.Has(author) {
			after.Left[step] = after.Fields
		}
	}
	goal := c.engine.GoalOf(&kind, after.Fields)
	if edit.Deletes() {
		goal = lifecycle.Deleted
	}
	return change{kind, before, after, goal}
}
