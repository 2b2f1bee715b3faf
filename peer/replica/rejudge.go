package replica

import (
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// rejudge updates the state after the authorisation log changed since a snapshot. It returns false
// if the log must be folded again: when refused entries become valid, or when more than step
// results were revoked. It calls changed with the object of each change that it judged again.
func (j *journal) rejudge(before *identity.Snapshot, changed func(crdt.Ref)) bool {
	for _, actor := range sortedActors(j.folded) {
		at := crdt.Place{Machine: j.machine(actor), Actor: actor, Head: j.folded[actor]}
		if from, ok := j.c.turn.Trust.Known.Revoked(before, at); !ok || !j.rejudgeFrom(at, from, changed) {
			return false
		}
	}
	return true
}

// rejudgeFrom judges an actor's entries again, from the given one up to a place.
func (j *journal) rejudgeFrom(at crdt.Place, from uint64, changed func(crdt.Ref)) bool {
	for from <= at.Seq {
		raws, err := j.c.cfg.Stored(crdt.Range{Actor: at.Actor, From: from, To: at.Seq}, sweepBytes)
		next := from
		for _, raw := range raws {
			b, e := crdt.DecodeBatch(raw)
			if e != nil || b.First > next || b.Last() < next {
				break
			}
			for _, ch := range wire.DecodeChanges(b)[next-b.First:] {
				if ch.At.Machine = at.Machine; ch.At.Seq > at.Seq || !ch.Readable || j.c.Covers(at.Actor, ch.At.Seq) {
					continue
				}
				if !j.state.Rejudge(ch.Change, ch.ID) {
					return false
				}
				changed(ch.Object)
			}
			next = b.Last() + 1
		}
		if err != nil || next == from { // not on disk yet, or unreadable
			return false
		}
		from = next
	}
	return true
}
