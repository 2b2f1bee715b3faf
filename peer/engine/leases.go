package engine

import (
	"fmt"
	"math"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/voters"
)

// containerStep is the step that starts a pod's containers, which may need a lease.
const containerStep = "container"

// lease acquires or releases the lease that a step needs with these reads. They are nil once it is undone.
func (f *effects) lease(id, step string, ef effect) {
	reads := ef.Inputs.Fields
	needed, known := volume.Lease(reads)
	switch step {
	case volume.StepHold:
	case containerStep:
		f.leases.Ticket(pod.TicketID(id), ef.Ref, ticketName(reads), ef.Nonce)
		volumes := pod.Leases(reads)
		f.leases.Follow(id, ef.Ref, volumes)
		needed, known = len(volumes) == 0 && reads.String("spec.onLoss") == pod.LossFailover, math.MaxUint64
	default:
		return
	}
	if needed {
		f.leases.Want(id, ef.Ref, known)
		f.leases.Confirm(id, reads.String("spec.onLoss") != pod.LossFailover)
	} else {
		f.leases.Drop(id)
	}
}

// watchLease follows the lease of an object for as long as this machine may have to take it from a silent one.
func (e *reconciler) watchLease(t *tracked) {
	id, self, v := "", e.turn.Self.Name, &view{e: e.evaluator}
	if t.life != 0 && !t.left && (volume.MayInherit(v, t.snap(), self) || pod.MayInherit(v, t.snap(), self)) {
		id = t.snap().ID
	}

	if old, ok := e.watched[t.ref]; ok && old != id {
		e.effects.leases.Unwatch(old)
		delete(e.watched, t.ref)
	}
	if id != "" {
		e.effects.leases.Watch(id)
		e.watched[t.ref] = id
	}
}

func ticketName(f api.Fields) string {
	return f.String(registry.FieldParentID) + f.String(pod.FieldTicket)
}

// needsRegister implements [voters.Voting.Placed].
func (e *table) needsRegister(machine crdt.MachineID, key string) bool {
	for t := range e.placed[e.turn.Trust.NameOf(machine)] { // the order has no effect
		if key == voters.LeaseKey(fmt.Sprintf("%016x", t.life)) {
			return true
		}
	}
	for t := range e.placed[e.turn.Trust.NameOf(machine)] {
		if f := t.snap().Fields; f.Has(pod.FieldTicket) && key == voters.TicketKey(ticketName(f)) {
			return true
		}
	}
	return false
}

// Tell implements [voters.Holders].
func (e *Engine) Tell(l host.Lease) { e.turn.Out.Leases = append(e.turn.Out.Leases, l) }

// Granted implements [voters.Holders]. It retries the steps that waited for the lease.
func (e *Engine) Granted(ref crdt.Ref, unknown bool) {
	t, ok := e.table.objects[ref]
	if !ok {
		return
	}
	for _, try := range t.tries {
		try.woken, try.next = true, e.turn.Now
	}
	if unknown {
		delete(t.adopted, volume.StepHold)
	}
	e.table.mark(ref)
}
