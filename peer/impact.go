package peer

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// impact describes how writing or deleting a Kind, Step or Target affects existing objects: which
// steps run, for how many of them, and when.
func (c *Core) impact(next preview, edit Edit) []string {
	kind := ""
	switch registry.Defines(edit.Key.Kind) {
	case api.DefinesKind:
		kind = api.CustomKind(edit.Key.Name)
	case api.DefinesStep, api.DefinesTarget:
		kind = c.writes.applying(edit).Object.Fields.String("spec.kind")
	}
	if kind == "" {
		return nil
	}
	objects := c.engine.Staying(kind)
	what, ok := next.Catalog.KindByName(kind)
	if !ok {
		what.Plural = strings.ToLower(kind) + "s"
	}
	if len(objects) == 0 {
		return []string{"there are no " + what.Plural + " yet"}
	}
	t := tally{next: next.Kinds[kind], counts: map[string]int{}}
	for _, o := range objects {
		t.add(c, o)
	}
	return t.sentences(len(objects), what.Plural)
}

// tally counts objects by what happens to their steps.
type tally struct {
	next   registry.Composition
	counts map[string]int
}

func (t *tally) add(c *Core, o *lifecycle.Object) {
	ref, after := crdt.Ref(o.Key), *o
	folded, _ := c.replica.State().Object(ref)
	after.Fields = t.next.Kind.Effective(api.Fields(folded.Values()))
	after.Left = t.next.Kind.Left(folded)
	steps, _ := c.engine.Planner(nil).Plan(&t.next.Kind, o, &after, t.next.Kind.Goal(after.Fields))
	for _, s := range steps {
		h, hooked := t.next.Hooks[s.Step]
		_, ran := o.Results[s.Step]
		switch {
		case s.Action == "run" && hooked && h.NextRun && !ran && c.engine.EditedAt(ref, h.Step.Authors) < h.Since:
			t.counts[s.Step+" runs with the next edit of"]++
		case s.Action == "run":
			t.counts[s.Step+" runs now for"]++
		case s.Action == "rerun":
			t.counts[s.Step+" runs again for"]++
		case s.Action == "undo":
			t.counts[s.Step+" is undone for"]++
		}
	}
}

func (t *tally) sentences(of int, plural string) []string {
	var list []string
	for what := range t.counts { // sorted below
		list = append(list, fmt.Sprintf("%s %d of %d %s", what, t.counts[what], of, plural))
	}
	if len(list) == 0 {
		list = append(list, fmt.Sprintf("none of the %d %s runs a step because of it", of, plural))
	}
	slices.Sort(list)
	return list
}
