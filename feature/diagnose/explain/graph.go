package explain

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer/engine"
)

// edges returns some of the objects on which one depends.
type edges func(engine.Seen) []api.Key

// walk returns some objects and those that the edges lead to, the nearest first. It skips those that the reader may not see.
func (e *Explainer) walk(next edges, from ...api.Key) (nodes []engine.Seen) {
	visited := map[api.Key]bool{}
	for todo := slices.Clone(from); len(todo) > 0; todo = todo[1:] {
		s, ok := e.See(todo[0])
		if !ok || visited[todo[0]] || e.hidden(todo[0]) {
			continue
		}

		visited[todo[0]] = true
		nodes = append(nodes, s)
		todo = append(todo, next(s)...)
	}
	return nodes
}

func (e *Explainer) supports(s engine.Seen) []lifecycle.Support {
	if of := s.Kind.Explainer.Supports; of != nil {
		return of(e.scene, subject(s))
	}
	return nil
}

// workers leads to the objects that do an object's own work: from a site to its deployments, their pods, and the configs of those.
func (e *Explainer) workers(s engine.Seen) (keys []api.Key) {
	for _, group := range e.supports(s) {
		if s.Kind.Explainer.Batch {
			keys = append(keys, e.currentRuns(group.Keys)...)
		} else if group.Vital {
			keys = append(keys, group.Keys...)
		}
	}
	return keys
}

// currentRuns returns those pods of a job that have its newest spec, the latest first.
func (e *Explainer) currentRuns(pods []api.Key) (keys []api.Key) {
	const revision = "spec.parent.revision"
	var runs []*lifecycle.Object
	var newest int64
	for _, key := range pods {
		if s, ok := e.See(key); ok {
			runs, newest = append(runs, s.Object), max(newest, s.Object.Fields.Int(revision))
		}
	}

	slices.SortStableFunc(runs, func(a, b *lifecycle.Object) int {
		return b.Results["container"].Finished.Compare(a.Results["container"].Finished)
	})
	for _, o := range runs {
		if o.Fields.Int(revision) == newest {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

// declared leads to an object's workers, and to the objects that its spec requires.
func (e *Explainer) declared(s engine.Seen) (keys []api.Key) {
	if s.Kind.Explainer.Batch {
		return e.workers(s)
	}
	for _, group := range e.supports(s) {
		keys = append(keys, group.Keys...)
	}
	return keys
}

// dependencies is like declared, and also leads to the servers that a pod has looked up, and to any other object at fault.
func (e *Explainer) dependencies(s engine.Seen) []api.Key {
	keys := e.declared(s)
	for _, f := range e.own(s) {
		if f.Because.Name != "" {
			keys = append(keys, f.Because)
		}
	}
	return keys
}

// graphOf returns the objects that `why` of one looks at. Servers count only if something is wrong, or a program has written an error.
func (e *Explainer) graphOf(key api.Key) []engine.Seen {
	nodes := e.walk(e.declared, key)
	isSuspicious := func(s engine.Seen) bool {
		return s.Eval.Verdict != lifecycle.Converged || slices.ContainsFunc(e.own(s), func(f finding.Finding) bool {
			return f.Severity >= finding.Warning || f.Symptom != 0 || f.Quote != ""
		})
	}

	if slices.ContainsFunc(nodes, isSuspicious) {
		return e.walk(e.dependencies, key)
	}
	return nodes
}

// machinesOf returns the machines of some objects, and those that their connections don't reach, sorted. If one is silent, it adds
// this one, since the cause may be here.
func (e *Explainer) machinesOf(nodes []engine.Seen) []string {
	machines := map[string]bool{}
	for _, s := range nodes {
		machines[s.Kind.MachineOf(s.Object)] = true
		if s.Eval.Silent != "" {
			machines[e.scene.Self], machines[s.Eval.Silent] = true, true
		}

		for _, f := range e.observed[s.Object.Key] {
			for _, name := range f.Unreached {
				machines[name] = true
			}
		}
	}

	return slices.DeleteFunc(slices.Sorted(maps.Keys(machines)), func(name string) bool {
		_, exists := e.See(machineKey(name))
		return !exists
	})
}

// Machines returns the machines whose observations concern an object, sorted. all is true if every machine's do.
func (e *Explainer) Machines(key api.Key) (names []string, all bool) {
	defer clear(e.owned) // they lack the hints that Why asks the kinds for

	nodes := e.graphOf(key)
	for _, machine := range e.machinesOf(nodes) {
		names = append(names, machine)
		for _, f := range e.observed[machineKey(machine)] {
			names = append(names, cmp.Or(f.Machine, machine)) // the other end of a path
		}
	}

	slices.Sort(names)
	isEverywhere := func(s engine.Seen) bool {
		return s.Kind.Explainer.Everywhere || s.Object.Fields.Bool("spec.network.publish")
	}
	return slices.Compact(names), slices.ContainsFunc(nodes, isEverywhere)
}
