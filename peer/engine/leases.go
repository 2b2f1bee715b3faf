package engine

import (
	"fmt"
	"math"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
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

// graceOf implements [voters.Leases.Grace]. Of the defaults, only that of a pod is stored, and that is long.
func (e *table) graceOf(ref crdt.Ref) time.Duration {
	if t := e.objects[ref]; t != nil && t.snap() != nil {
		return t.snap().Fields.Duration("spec.grace")
	}
	return 0
}

// lapsed implements [voters.Leases.OnLapse].
func (e *propagator) lapsed(ref crdt.Ref) {
	if t := e.table.objects[ref]; t != nil && t.kind.Table.HasContainers {
		e.decideAgain(t, readyStep)
	}
}

// Lapsed implements [lifecycle.View].
func (v *view) Lapsed(podID string) bool { return v.e.effects.leases.Lapsed(podID) }

// Restarting reports that the peer is about to end, while its pods go on. Their leases then get the full length.
type Restarting struct{}

// Event implements [Event].
func (Restarting) Event() {}

// HasShortLeases reports whether this machine holds leases that [Restarting] has yet to lengthen.
func (q Queries) HasShortLeases() bool { return q.e.leases.HasShort() }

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
	for _, a := range t.running {
		a.granted = true
	}
	if unknown {
		delete(t.adopted, volume.StepHold)
	}
	e.table.mark(ref)
}
