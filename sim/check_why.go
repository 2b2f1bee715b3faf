package sim

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
)

// explainer returns what answers `peer why` on a machine. Simulated machines observe nothing beside the log.
func (m *machine) explainer() *explain.Explainer {
	return explain.New(m.core, explain.Input{Now: m.clock()})
}

// explained checks the rest of invariant 10: `why` has an answer for every object, with a cause unless it has converged.
func (c *checker) explained(m *machine) {
	checkOutlines(c.w, m)

	list, e := m.core.List(""), m.explainer()
	e.Know(list)
	for _, o := range list {
		a, ok := e.Why(o.Object.Key)
		switch {
		case !ok || a.Cause.Sentence == "":
			c.w.fail(10, "%s has no answer to why %s", m.name, o.Object.Key)
		case o.Eval.Verdict != lifecycle.Converged && len(a.Chain) == 0:
			c.w.fail(10, "%s sees %s %s, and names no cause: %s", m.name, o.Object.Key, o.Eval.Verdict, a.Cause.Sentence)
		}

		for _, f := range a.Findings {
			if f.Code == "" || f.Sentence == "" || f.Object.Name == "" {
				c.w.fail(10, "%s has an incomplete finding about %s: %+v", m.name, o.Object.Key, f)
			}
		}
	}
}

// checkOutlines checks that the outlines by which `why` finds objects agree with the objects.
func checkOutlines(w *World, m *machine) {
	for _, kind := range kinds.Catalog().Kinds() {
		outlines := map[api.Key]lifecycle.Outline{}
		record := func(o lifecycle.Outline) bool {
			outlines[o.Key] = o
			return true
		}

		found, all := slices.Collect(m.core.Cluster(nil).Find(kind.Name, record)), m.core.Objects(kind.Name)
		if !slices.EqualFunc(found, all, func(a, b *lifecycle.Object) bool { return a.Key == b.Key }) {
			w.fail(10, "%s finds other objects of the kind %s than it lists", m.name, kind.Name)
		}
		for _, o := range all {
			if want := lifecycle.OutlineOf(o); outlines[o.Key] != want {
				w.fail(10, "%s has the outline %+v instead of %+v", m.name, outlines[o.Key], want)
			}
		}
	}
}
