package engine

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/turn"
)

// fieldMachine is the output that places an object.
const fieldMachine = "status.machine"

const (
	// maxFormer bounds the former hosts of an object.
	maxFormer = 8
	// maxRaise bounds how far one member can raise the numbers of attempts for later hosts.
	maxRaise = 1 << 20
	// unseenAttempts allows for attempts that the manager has not seen yet when it moves an object.
	unseenAttempts = 4
)

// tenure says which results of members count for an object. A manager stores it with the result that places the object, whenever
// that moves it to or from a member. Steps don't see it.
type tenure struct {
	// Floor is below all attempts of the present host, and not below any ceiling. The host's results up to it are from an earlier stay.
	Floor uint64
	// Former lists the members that the object has left, the latest last.
	Former []formerHost `json:",omitempty"`
}

// formerHost is a member that may still have to undo steps of an object.
type formerHost struct {
	// Machine is its ID in hex, and Name its name at the time.
	Machine, Name string
	// Ceiling limits the attempts of its results, so that it can't overwrite those of later hosts.
	Ceiling uint64
	// Own are its [lifecycle.Step.Own] outputs at the time, by register. Later ones count only if it is Pending.
	Own map[string]ownOutputs `json:",omitempty"`
	// Pending means that the manager has seen no such outputs from its last stay. They may be on their way, and count until the present
	// host has written its own. Otherwise a failover that is called off would lose the new home's acknowledged writes.
	Pending bool `json:",omitempty"`
}

// ownOutputs is the copy of a member's register.
type ownOutputs struct {
	Attempt uint64
	Outputs api.Fields
}

func tenurePath(loop string) string { return api.Child(api.LoopStatus(loop), "tenure") }

// takeTenure removes the tenure from a copy of the results.
func takeTenure(g *lifecycle.Graph, results map[string]lifecycle.Result) (rest map[string]lifecycle.Result, t tenure) {
	for step, r := range results { // only one step places an object
		path := tenurePath(g.StepOwner(step))
		if !r.Outputs.Has(path) {
			continue
		}
		_ = json.Unmarshal([]byte(r.Outputs.String(path)), &t) // a damaged one names no former host

		r.Outputs = maps.Clone(r.Outputs)
		delete(r.Outputs, path)
		rest = maps.Clone(results)
		rest[step] = r
		return rest, t
	}
	return results, t
}

// former returns the entry of a former host, or the zero value.
func (t tenure) former(machine crdt.MachineID) formerHost {
	if i := slices.IndexFunc(t.Former, func(f formerHost) bool { return f.Machine == machine.String() }); i >= 0 {
		return t.Former[i]
	}
	return formerHost{}
}

// tenures computes the parts of a new result that only a cluster with members needs.
type tenures struct{ turn *turn.Turn }

// withTenure adds the tenure to the outputs of the step that places an object.
func (e tenures) withTenure(t *tracked, o *crdt.Object, step string, out api.Fields) api.Fields {
	if s, ok := t.kind.Graph.Step(step); !ok || !slices.Contains(s.Outputs, fieldMachine) {
		return out
	}
	next := t.cached().tenure
	if to := out.String(fieldMachine); to != t.machine() {
		next = e.moved(t, o, to)
	}
	if next.Floor == 0 {
		return out
	}

	raw, err := json.Marshal(next)
	if err != nil {
		panic(fmt.Sprintf("a tenure is plain data: %v", err))
	}
	with := api.Fields{tenurePath(t.kind.Graph.StepOwner(step)): api.Str(string(raw))}
	maps.Copy(with, out)
	return with
}

// moved returns the tenure after a move to another machine, or to none.
func (e tenures) moved(t *tracked, o *crdt.Object, to string) tenure {
	w := t.cached()
	former := slices.Clone(w.tenure.Former)
	for i, f := range former {
		if f.Pending {
			former[i].Own, former[i].Pending = copyOwn(t, f.Name), false
		}
	}
	former = slices.DeleteFunc(former, func(f formerHost) bool { return len(f.Own) == 0 && !showsResultOf(t, f) })

	attested, claimed := w.tenure.Floor, uint64(0)
	for _, r := range w.trusted {
		attested = max(attested, r.Attempt)
	}
	returns := false
	for _, r := range o.MemberRegisters() {
		if m, _ := e.turn.Trust.Known.ByID(r.Executor); m.Name == w.machine || m.Name == to {
			claimed, returns = max(claimed, r.Attempt), returns || m.Name == to
		}
	}
	floor := min(max(attested, claimed), attested+maxRaise) + unseenAttempts

	for _, id := range e.hostsOf(o, w.machine) {
		former = slices.DeleteFunc(former, func(f formerHost) bool { return f.Machine == id.String() })
		f := formerHost{Machine: id.String(), Name: w.machine, Ceiling: floor, Own: copyOwn(t, w.machine)}
		f.Pending = !hasWrittenOwn(t.kind, w.snap.Results, w.machine, w.tenure.Floor)
		former = append(former, f)
	}
	if len(former) == 0 && !returns {
		return tenure{}
	}
	return tenure{Floor: floor, Former: former[max(len(former)-maxFormer, 0):]}
}

// showsResultOf reports whether a former host's result is still the current one of some step.
func showsResultOf(t *tracked, f formerHost) bool {
	for _, r := range t.snap().Results {
		if r.Untrusted && (r.Executor == f.Name || r.Executor == f.Machine) {
			return true
		}
	}
	return false
}

// hostsOf returns the members with a name: the one that has it, and removed ones that have written results for an object.
func (e tenures) hostsOf(o *crdt.Object, name string) (ids []crdt.MachineID) {
	for _, r := range o.MemberRegisters() {
		if m, _ := e.turn.Trust.Known.ByID(r.Executor); m.Removed && m.Name == name && !slices.Contains(ids, m.ID) {
			ids = append(ids, m.ID)
		}
	}
	if id, ok := e.turn.Trust.IDOf(name); ok && e.turn.Trust.Untrusted(id) {
		ids = append(ids, id)
	}
	return ids
}

// copyOwn returns the registers in which a member keeps [lifecycle.Step.Own] outputs.
func copyOwn(t *tracked, machine string) (own map[string]ownOutputs) {
	for name, r := range t.snap().Results {
		if _, isOwn := ownPath(t.kind, name, machine); isOwn && r.Untrusted {
			put(&own, name, ownOutputs{r.Attempt, r.Outputs})
		}
	}
	return own
}

// hasWrittenOwn reports whether a machine has written [lifecycle.Step.Own] outputs with an attempt above a floor.
func hasWrittenOwn(kind *registry.Compiled, results map[string]lifecycle.Result, machine string, floor uint64) bool {
	for name, r := range results { // the order has no effect
		if _, isOwn := ownPath(kind, name, machine); isOwn && r.Attempt > floor {
			return true
		}
	}
	return false
}

// owesOwn reports whether an object's machine must write its [lifecycle.Step.Own] outputs, even unchanged ones. That ends the wait for
// those of a former host.
func owesOwn(t *tracked) bool {
	w := t.cached()
	isPending := slices.ContainsFunc(w.tenure.Former, func(f formerHost) bool { return f.Pending })
	return isPending && !hasWrittenOwn(t.kind, w.snap.Results, w.machine, w.tenure.Floor)
}

// nextAttempt returns the number of a step's next attempt in a cluster with members. It exceeds all that count.
func (e tenures) nextAttempt(t *tracked, o *crdt.Object, step string) uint64 {
	next := max(o.NextAttempt(step), o.MemberAttempt(step, e.turn.Self.ID)+1)
	if s, known := t.kind.Graph.Step(step); known && s.Where == lifecycle.OnExecutor {
		return next
	}
	return max(next, t.snap().Results[step].Attempt+1, t.cached().tenure.Floor+1)
}
