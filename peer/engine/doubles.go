package engine

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/voters"
)

// Doubles are the children that several executors of one loop have created under the same name, during a partition. Usually the
// holder of the name stays. Among pods with a ticket, the one that got the ticket stays, since no other can start. It may have lost
// the name, and gets it when the others are deleted. Its machine keeps it running until then.

// settleDoubles deletes the needless doubles among the children of a step.
func (e *supervisor) settleDoubles(t *tracked, step *lifecycle.Step) (changed bool) {
	for _, child := range e.table.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(step.Name)) {
		if e.deleteDoubles(child) {
			changed = true
		}
	}
	return changed
}

// settleTicket deletes the needless doubles of a pod with a ticket. Its parent does not notice the results of those without the name.
func (e *supervisor) settleTicket(t *tracked) {
	if t.snap().Fields.Has(podkind.FieldTicket) && e.membership.executor(t) == e.turn.Self.Name {
		e.deleteDoubles(t)
	}
}

// deleteDoubles deletes the needless doubles of a child, and reports whether there were any.
func (e *supervisor) deleteDoubles(child *tracked) (changed bool) {
	holder, ok := e.replica.State().Object(child.ref)
	if !ok {
		return false
	}

	var needless []crdt.ID
	for _, loser := range holder.Losers() {
		if loser.Creator == holder.Creator() {
			needless = append(needless, loser.ID)
		}
	}
	if len(needless) > 0 && child.snap().Fields.Has(podkind.FieldTicket) {
		needless = e.withoutTicket(child, holder.ID(), needless)
	}

	for _, id := range needless {
		if e.deleteLife(child.ref, id, holder.Creator(), "created twice during a partition") {
			changed = true
		}
	}
	return changed
}

// withoutTicket returns the doubles that are known not to have their ticket. It never returns all of them.
func (e *supervisor) withoutTicket(t *tracked, holder crdt.ID, losers []crdt.ID) []crdt.ID {
	all := append([]crdt.ID{holder}, losers...)
	for i, id := range all {
		o, _ := e.replica.State().Incarnation(t.ref, id)
		if podkind.HasTicket(e.table.snapshot(t, o, nil).snap) {
			return slices.Delete(all, i, i+1)
		}
	}
	if podkind.ResultUnknown(t.snap()) {
		return []crdt.ID{holder}
	}
	return nil
}

// keepsDouble reports whether an incarnation without the name stays on this machine, because it has its ticket or may still get it.
// It tells the other machines once the voters have granted the ticket.
func (e *runner) keepsDouble(t *tracked, id string) bool {
	ef := e.effects.byID[id][containerStep]
	if ef.Nonce == 0 {
		return false
	}
	o := e.table.life(t.ref, id)
	if o == nil || o.Deleted() {
		return false
	}

	answer := e.effects.leases.Answer(podkind.TicketID(id))
	if answer == voters.TicketGranted && !ef.Announced {
		ef.Announced = true
		e.effects.keep(id, containerStep, ef)
		e.recorder.announceTicket(t, o)
	}
	return answer != voters.TicketTaken
}

// announceTicket records that an incarnation without the name has its ticket, unless its start shows that already.
func (e *recorder) announceTicket(t *tracked, o *crdt.Object) {
	w := e.table.snapshot(t, o, nil)
	if podkind.HasTicket(w.snap) {
		return
	}

	now := e.turn.Now.UnixMilli()
	last := max(w.snap.Results[containerStep].Attempt, o.MemberAttempt(containerStep, e.turn.Self.ID), w.tenure.Floor)
	e.appendTo(o, t, containerStep, crdt.Register{
		Attempt: max(last+1, o.NextAttempt(containerStep)), Phase: crdt.PhaseFailed, Executor: e.turn.Self.ID,
		Code: podkind.CodeAwaitsName, Message: fmt.Sprintf("%s has its ticket, and waits until its double is deleted", api.Key(t.ref)),
		Queued: now, Ready: now, Started: now, Finished: now, RetryAt: now,
	})
}

// scheduleStep is the step that places a pod.
const scheduleStep = "schedule"

// keepsPlace reports whether a pod stays on this machine, although the other side of a partition has placed it elsewhere at the
// same time. With the ticket, this machine places it here again. Until the voters answer, it leaves the pod as it is.
func (e *runner) keepsPlace(t *tracked) bool {
	o, self := t.snap(), e.turn.Self
	ef := e.effects.byID[o.ID][containerStep]
	isConcurrent := ef.Placement != 0 && ef.Placement == o.Results[scheduleStep].Attempt && t.machine() != self.Name
	if !isConcurrent || o.Deleted || e.turn.Trust.Untrusted(self.ID) {
		return false
	}

	answer := e.effects.leases.Answer(podkind.TicketID(o.ID))
	if answer == voters.TicketGranted {
		step, _ := t.kind.Graph.Step(scheduleStep)
		here := lifecycle.Outputs{fieldMachine: api.Str(self.Name)}
		e.recorder.write(t, &step, crdt.Register{Phase: crdt.PhaseDone, Outputs: here}) // without reads, so the executor decides again
	}
	return answer != voters.TicketTaken
}
