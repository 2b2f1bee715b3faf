package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/turn"
)

// define handles a changed Kind, Step or Target. It updates a custom kind from its Kind object.
func (e *propagator) define(t *tracked) {
	e.catalog.stale = true
	if t.snap() == nil || t.kind.Table.Defines != api.DefinesKind {
		return
	}
	if c, ok := registry.Define(t.snap()); ok {
		e.catalog.custom[c.Table.Name] = c
	}
}

// applicants returns all Kinds, Targets and Steps, including deleted ones.
func (e *propagator) applicants() []registry.Applicant {
	var all []registry.Applicant
	for _, t := range e.table.objects {
		if t.kind.Table.Defines != "" && t.snap() != nil {
			all = append(all, registry.Applicant{Object: t.snap(), Born: e.table.BornAt(t.ref)})
		}
	}
	return all
}

// Registered returns the up-to-date registration. If Kinds, Targets or Steps changed, it also marks
// every object of an affected kind, which may have arrived before its Kind.
func (e *propagator) Registered() *registry.Registration {
	if !e.catalog.stale {
		return e.catalog.reg
	}
	e.catalog.stale = false
	old := e.catalog.reg
	e.catalog.reg = registry.Register(e.catalog.builtin, e.catalog.custom, e.tables(e.catalog.custom, nil), e.applicants())
	for _, ref := range slices.SortedFunc(maps.Keys(e.table.objects), compareRefs) {
		if registry.Defines(ref.Kind) != "" {
			if old.Misfits[ref] != e.catalog.reg.Misfits[ref] {
				e.decideAgain(e.table.objects[ref], "register")
			}
		}
	}
	for _, name := range turn.SortedKeys(e.catalog.reg.Kinds) {
		if old.Kinds[name].Signature != e.catalog.reg.Kinds[name].Signature {
			e.recompose(name)
		}
	}
	return e.catalog.reg
}

// With returns the registration as it would be with new or changed Kinds, Targets and Steps.
func (e *propagator) With(fresh []registry.Applicant) *registry.Registration {
	all := slices.DeleteFunc(e.applicants(), func(a registry.Applicant) bool {
		return slices.ContainsFunc(fresh, func(f registry.Applicant) bool { return f.Object.Key == a.Object.Key })
	})
	customs := maps.Clone(e.catalog.custom)
	for _, a := range fresh {
		if k, ok := registry.Define(a.Object); ok && registry.Defines(a.Object.Key.Kind) == api.DefinesKind && !a.Object.Deleted {
			customs[k.Table.Name] = k
		}
	}
	live := slices.DeleteFunc(slices.Clone(fresh), func(a registry.Applicant) bool { return a.Object.Deleted })
	return registry.Register(e.catalog.builtin, customs, e.tables(customs, live), append(all, fresh...))
}

// recompose gives the objects of a kind its current definition.
func (e *propagator) recompose(name string) {
	kind := e.catalog.reg.Kinds[name].Kind
	e.catalog.kinds[name] = &kind
	_, isCustom := e.catalog.custom[name]
	hasReports := e.table.turn.Trust.Known.HasRanks() && kind.Table.OnMachine // the graph decides which results of members count
	for _, t := range e.table.objects {
		if t.ref.Kind != name {
			continue
		}
		if listening := len(t.kind.Graph.Listening())+len(kind.Graph.Listening()) > 0; isCustom || listening {
			t.warm = nil // its defaults may have changed, or the fields that steps read
		}
		if t.kind = e.catalog.kinds[name]; !t.unseen {
			e.table.mark(t.ref)
			if o, ok := e.table.Live(t.ref); hasReports || (ok && len(o.Heads()) > 1) { // its merge may have become valid or invalid
				t.warm = nil
				e.Changed(t.ref)
			}
		}
	}
	e.agenda.sortQueue()
	if !isCustom {
		return
	}
	for _, o := range e.replica.State().Objects(name) {
		e.Changed(o.Ref())
	}
}

// tables returns the catalog of all existing kinds. A deleted Kind stays in it while objects of its
// kind remain, which happens after a partition.
func (e *propagator) tables(customs map[string]registry.Custom, fresh []registry.Applicant) *api.Catalog {
	var tables []api.Table
	for _, name := range turn.SortedKeys(customs) {
		made := slices.ContainsFunc(fresh, func(a registry.Applicant) bool { return a.Object.Key == custom.KindObject(name) })
		if made || e.table.Alive(name) || len(e.table.list(name)) > 0 {
			tables = append(tables, customs[name].Table)
		}
	}
	return kinds.Catalog().With(tables...)
}

// stays adjusts the evaluation of a deleted Kind or drained Machine that other objects keep from finishing.
func (e *evaluator) stays(t *tracked, eval *lifecycle.Evaluation) {
	switch {
	case t.kind.Table.Defines == api.DefinesKind && eval.Gone:
		e.awaitObjects(t, eval)
	case t.kind.Table.IsMachine && eval.Goal == api.TargetDrained && eval.Verdict == lifecycle.Converged:
		e.awaitPods(t, eval)
	}
}

// awaitObjects keeps a deleted Kind visible while objects of its kind remain after a partition, so
// that people can see and delete them.
func (e *evaluator) awaitObjects(t *tracked, eval *lifecycle.Evaluation) {
	var left []string
	for _, o := range e.table.list(api.CustomKind(t.ref.Name)) {
		left = append(left, o.Key.String())
	}
	if len(left) == 0 {
		return
	}
	eval.Gone, eval.Verdict = false, lifecycle.Blocked
	for i := range eval.Steps {
		if s := &eval.Steps[i]; s.Step == "register" {
			s.State, s.Message = lifecycle.StateBlocked, "it was deleted while a partition hid "+Counted(left)+"; delete them first"
		}
	}
}

// Alive reports whether the Kind object of a kind exists and is not deleted.
func (e *table) Alive(name string) bool {
	t := e.objects[crdt.Ref(custom.KindObject(name))]
	return t != nil && t.snap() != nil && !t.snap().Deleted
}

// Catalog returns the tables of all existing kinds.
func (q Queries) Catalog() *api.Catalog { return q.e.catalog.reg.Catalog }

// Staying returns the objects of a kind that are not being deleted.
func (e *table) Staying(kind string) []*lifecycle.Object {
	return slices.DeleteFunc(slices.Clone(e.list(kind)), func(o *lifecycle.Object) bool { return o.Deleted })
}

// Counted returns the number of names, and the first few of them.
func Counted(names []string) string {
	const most = 3
	text := fmt.Sprintf("%d objects", len(names))
	if len(names) == 1 {
		text = "1 object"
	}
	list := strings.Join(names[:min(most, len(names))], ", ")
	if len(names) > most {
		list += ", …"
	}
	return text + " (" + list + ")"
}
