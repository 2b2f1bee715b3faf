package voters

import (
	"slices"
	"time"
)

// This file chooses the length of a lease, and when it is renewed.

// LeaseLength is the duration of a lease, unless its object has a short grace.
const LeaseLength = 15 * time.Second

const (
	// beyondGrace is by how much a lease is longer than the grace of its object, which is at least a second. The shortest lease thus
	// outlasts a stall of 3 s, and a round that then times out.
	beyondGrace = 6 * time.Second
	// slowRound is the duration of a round beyond which the voters are likely in other places. Faster ones allow shorter leases,
	// in proportion.
	slowRound = 200 * time.Millisecond
)

// LengthFor returns the duration of a lease whose voters are near, given the grace that a person has written, or 0.
func LengthFor(grace time.Duration) time.Duration {
	if grace <= 0 {
		return LeaseLength
	}
	return min(max(grace, time.Second)+beyondGrace, LeaseLength)
}

// wanted returns the duration that a lease should have.
func (l *Leases) wanted(s *lease) time.Duration {
	runsUnder := func(pod string) bool {
		_, follows := l.followers[pod].fences[s.id]
		return pod == s.id || follows
	}
	if l.Grace == nil || l.restarting || slices.ContainsFunc(l.Unfreezing, runsUnder) {
		return LeaseLength
	}

	round := min(s.rounds[0], s.rounds[1], slowRound) // one slow round says little about the way
	return max(LengthFor(l.Grace(s.ref)), round*(LeaseLength/slowRound))
}

// length returns the duration to propose in a round that began at some time, in place of a grant. It covers the deadline that the
// guards have, since the reply may be lost while others go by the new duration. So leases shrink in steps.
func (l *Leases) length(s *lease, present grant, began time.Duration) time.Duration {
	least := (s.until - began) / 9 * 10
	if s.until == 0 && l.mine(present) { // an earlier start of the peer has told the guards
		least = present.Length
	}
	return max(l.wanted(s), least)
}

// nextRenewal returns the time of the next renewal. It is a multiple of the pause, so a machine sends its renewals together.
func (l *Leases) nextRenewal(s *lease) time.Duration {
	if l.restarting && s.isShort() {
		return 0
	}

	pause := renewalPause(min(l.wanted(s), s.last.Length), s.rounds[0])
	return l.voting.clock.Boot.Truncate(pause) + pause
}

// renewalPause returns the time between the renewals of a lease, after a round that took some time: from 1 s for the shortest lease to
// 5 s for the longest. Between places, the rest of the lease must last while a dead connection is noticed (5 s), another carrier is
// found (3 s), and a round through it ends (1 s).
func renewalPause(length, round time.Duration) time.Duration {
	pause := max((length-LeaseLength/3)/2, time.Second).Truncate(time.Second)
	if round > slowRound {
		return min(pause, LeaseLength/5)
	}
	return pause
}

// retryPause returns the time until the next attempt after a failed round. It is random, since machines may compete.
func (l *Leases) retryPause(s *lease) time.Duration {
	least := l.wanted(s) / 30
	return least + time.Duration(l.voting.random.Uint64()%uint64(least))
}

// Lengthen renews all short leases with [LeaseLength], and keeps them at that, so that they outlast a restart of the peer.
func (l *Leases) Lengthen() {
	l.restarting = true
	for _, s := range l.all { // the order has no effect
		if s.isShort() {
			s.next = 0
		}
	}
}

// HasShort reports whether this machine holds a lease that is shorter than [LeaseLength].
func (l *Leases) HasShort() bool {
	for _, s := range l.all { // the order has no effect
		if s.isShort() {
			return true
		}
	}
	return false
}

func (s *lease) isShort() bool { return s.held && s.ticket == nil && s.last.Length < LeaseLength }
