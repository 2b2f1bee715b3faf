package engine

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/turn"
)

// The fold keeps the results of machines with the rank member apart. This file decides which of them count, from the results of
// managers alone. See docs/adr/0360.

// reports merges the results of members into those of managers, for one object.
type reports struct {
	table  *table
	kind   *registry.Compiled
	tenure tenure
	// host is the name of the object's machine.
	host string
	// trusted are the results of managers. results begin as a copy.
	trusted, results map[string]lifecycle.Result
	attested         api.Fields
}

// addReports sets the results and the tenure of a snapshot from the results of managers and members.
func (e *table) addReports(t *tracked, o *crdt.Object, w *warm) {
	w.snap.Results = w.trusted
	if !e.turn.Trust.Known.HasRanks() || !t.kind.Table.OnMachine {
		return
	}
	w.snap.Results, w.tenure = takeTenure(t.kind.Graph, w.trusted)
	registers := o.MemberRegisters()
	if len(registers) == 0 && len(w.tenure.Former) == 0 {
		return
	}

	r := reports{table: e, kind: t.kind, tenure: w.tenure, host: t.kind.MachineOf(w.snap), trusted: w.snap.Results}
	w.snap.Results = maps.Clone(r.trusted)
	r.results = w.snap.Results
	for _, f := range w.tenure.Former {
		for name, own := range f.Own {
			if own.Attempt >= r.results[name].Attempt { // a later machine of this name may have written it since
				r.results[name] = lifecycle.Result{
					Attempt: own.Attempt, Phase: lifecycle.PhaseDone, Executor: f.Name, Outputs: own.Outputs, Untrusted: true,
				}
			}
		}
	}
	r.attested = w.snap.Status()

	for _, ofHost := range []bool{true, false} { // the host's results come first, since they limit the others
		for _, g := range registers {
			if m, _ := e.turn.Trust.Known.ByID(g.Executor); (m.Name == r.host) == ofHost {
				r.add(turn.Machine{ID: m.ID, Name: m.Name}, g)
			}
		}
	}
}

// add uses a member's result if it counts, and is not older than the current one.
func (r *reports) add(m turn.Machine, g crdt.MemberRegister) {
	result, current := r.table.result(&g.Register), r.results[g.Step]
	step, isStep := r.kind.Graph.Step(g.Step)
	own, isOwn := ownPath(r.kind, g.Step, m.Name)

	var keep func(path string) bool
	switch {
	case isOwn && (m.Name == r.host || r.awaitsOwn(m)):
		keep = func(path string) bool { return api.Below(path, own) }
	case isStep && step.Where == lifecycle.OnMachine:
		keep = r.keeps(m, &step)
		result.Attempt = r.counted(m, g.Step, result)
	default:
		return
	}
	losesTie := result.Attempt == current.Attempt && current.Untrusted && current.Executor == r.host && m.Name != r.host
	if result.Attempt == 0 || result.Attempt < current.Attempt || losesTie {
		return
	}

	maps.DeleteFunc(result.Outputs, func(path, _ string) bool { return !keep(path) })
	canonicalize(r.kind, result.Outputs)
	if r.kind.Vet != nil && len(result.Outputs) > 0 && !r.kind.Vet(r.report(m, g.Step, result.Outputs)) {
		return
	}
	result.Untrusted = true
	r.results[g.Step] = result
}

// canonicalize gives each value of the kind's own fields its only spelling, since readers compare values as text. It drops a text
// that is no value. The outputs of custom loops stay as their programs wrote them.
func canonicalize(kind *registry.Compiled, out lifecycle.Outputs) {
	for path, text := range out {
		value, err := api.Canonical(text)
		if err != nil {
			delete(out, path)
			continue
		}
		if value == text {
			continue
		}
		if slices.ContainsFunc(kind.Table.Fields, func(f api.Field) bool { return api.Match(f.Path, path) }) {
			out[path] = value
		}
	}
}

// awaitsOwn reports whether a former host's [lifecycle.Step.Own] outputs still count.
func (r *reports) awaitsOwn(m turn.Machine) bool {
	return r.tenure.former(m.ID).Pending && !hasWrittenOwn(r.kind, r.results, r.host, r.tenure.Floor)
}

// counted returns the attempt with which a member's result competes, or 0 if it doesn't count. A demoted machine may also
// continue a step whose result it wrote as a manager.
func (r *reports) counted(m turn.Machine, step string, result lifecycle.Result) uint64 {
	if m.Name == r.host && result.Attempt > r.tenure.Floor {
		return result.Attempt
	}
	ceiling := r.tenure.former(m.ID).Ceiling
	if before := r.trusted[step]; before.Executor == result.Executor {
		ceiling = max(ceiling, before.Attempt)
	}
	return min(result.Attempt, ceiling)
}

// keeps returns the test for the outputs that a member's result may have. Another machine begins from those of a former host.
func (r *reports) keeps(m turn.Machine, step *lifecycle.Step) func(path string) bool {
	allowed := step.Portable
	if holder, taken := r.table.turn.Trust.IDOf(m.Name); m.Name == r.host && (!taken || holder == m.ID) {
		allowed = step.Outputs
	}
	return func(path string) bool {
		isOwn := step.Own != "" && api.Covers(step.Own, path)
		return !isOwn && slices.ContainsFunc(allowed, func(pattern string) bool { return api.Covers(pattern, path) })
	}
}

func (r *reports) report(m turn.Machine, step string, out lifecycle.Outputs) lifecycle.Report {
	trust := r.table.turn.Trust
	cluster := trust.Cluster()
	return lifecycle.Report{
		Step: step, Machine: m.Name, Outputs: out, Attested: r.attested,
		Prefix: machine.Prefix(cluster[:], m.ID[:]), Routed: trust.Genesis().Network == "",
	}
}

// ownPath reports whether a register is the one for a machine's [lifecycle.Step.Own] outputs, and returns the path above them.
func ownPath(kind *registry.Compiled, register, host string) (path string, ok bool) {
	for _, loop := range kind.Loops {
		for i := range loop.Steps {
			if own := loop.Steps[i].Own; own != "" && register == api.LoopStep(loop.Name, host) {
				return api.Child(own, host), true
			}
		}
	}
	return "", false
}

// withoutReports returns the inputs of an undo without the outputs of other members. An undo concerns only this machine's work.
func withoutReports(o *lifecycle.Object, step string, in lifecycle.Inputs) lifecycle.Inputs {
	for name, r := range o.Results { // the order has no effect
		if !r.Untrusted || r.Executor == in.Machine {
			continue
		}
		in.Fields = maps.Clone(in.Fields)
		maps.DeleteFunc(in.Fields, func(path, _ string) bool { return r.Outputs.Has(path) })
		if name == step {
			in.Previous = nil
		}
	}
	return in
}
