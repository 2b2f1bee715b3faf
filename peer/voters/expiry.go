package voters

import (
	"bytes"
	"encoding/binary"
	"time"

	"starling.dev/starling/peer/quorum"
)

// This file decides when another machine's lease has certainly ended. There are two proofs.
//
// Each voter times the holder's requests, and tells in its promises how long the lease may still be in use. A majority accepted the
// last renewal that the holder counts on, so one of any majority of promises covers it. The wait thus begins with that renewal.
//
// Voters of older releases tell nothing. The lease has also ended if its register has not changed for long enough since it was read.

// timeLease notes a request for the register of a lease that this voter has granted. For a promise, it returns [wire.Answered.Vote].
func (v *Voting) timeLease(a *acceptor, req quorum.Request) []byte {
	g, err := decodeGrant(a.Value)
	now := v.clock.Boot
	if err != nil || now == 0 {
		return nil
	}
	if req.Phase == quorum.Accept {
		if req.Ballot.Machine == g.Holder { // other machines only write back what they have read
			a.reserved = max(a.reserved, now+g.reserved())
		}
		return nil
	}

	// The times of earlier starts and of earlier voters are lost.
	longest := grant{Length: max(g.Length, LeaseLength)}
	until := max(a.reserved, max(v.clock.Begun, v.entered)+longest.reserved())
	return binary.AppendUvarint(nil, uint64(max(until-now, 0)))
}

// expiry is the time for which a lease may still be in use, according to the promises of one round.
type expiry struct {
	left time.Duration
	// unknown means that a voter has not told.
	unknown bool
}

func (e *expiry) add(vote []byte) {
	left, n := binary.Uvarint(vote)
	e.left, e.unknown = max(e.left, time.Duration(min(left, uint64(2*maxLease)))), e.unknown || n <= 0
}

// sighting is a value of a lease's register, with the time after the round that first read it.
type sighting struct {
	other []byte
	read  time.Duration
}

func (s *sighting) note(value []byte, now time.Duration) {
	if !bytes.Equal(value, s.other) {
		s.other, s.read = bytes.Clone(value), now
	}
}

// remaining returns how long this machine must still wait for another's lease. At zero or below, the lease has ended.
func (l *Leases) remaining(s *lease, present []byte, g grant, told expiry) time.Duration {
	left := g.reserved()
	if bytes.Equal(present, s.other) {
		left -= l.voting.clock.Boot - s.read
	}
	if told.unknown || g.Fence > s.known { // a machine that knows that holder's work gets the time to take the lease first
		return left
	}
	return min(left, told.left)
}
