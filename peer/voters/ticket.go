package voters

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
)

// ticket makes a lease one that is granted only once, and never ends.
type ticket struct {
	key   string
	claim []byte
	// epoch and asked are those of the first request.
	epoch uint64
	asked time.Duration
	taken bool
}

const ticketPrefix = "ticket/"

// keptTickets is the number of later tickets that a voter must hold before it forgets one. A machine that was cut off may ask for
// a ticket long after its first use.
const keptTickets = tidyEvery / 2

func isUsedTicket(key string, a *acceptor) bool {
	return strings.HasPrefix(key, ticketPrefix) && len(a.Value) > 0
}

// ticketCounts has the number of a voter's used tickets, by the epoch in which they were accepted.
type ticketCounts map[uint64]int

func (v *Voting) countTickets() ticketCounts {
	counts := ticketCounts{}
	for key, a := range v.registers { // the order has no effect
		if isUsedTicket(key, a) {
			counts[a.Accepted.Epoch]++
		}
	}
	return counts
}

// kept returns the first epoch whose tickets must stay, and the number of tickets from that epoch on.
func (counts ticketCounts) kept() (first uint64, n int) {
	for _, epoch := range slices.Backward(slices.Sorted(maps.Keys(counts))) {
		n += counts[epoch]
		if n >= keptTickets {
			return epoch, n
		}
	}
	return 0, n
}

// TicketAnswer is the voters' answer to a request for a ticket.
type TicketAnswer int

// The answers.
const (
	TicketOpen TicketAnswer = iota // none has come since this peer's start
	TicketGranted
	TicketTaken
)

// Answer returns the answer to the request that [Leases.Ticket] has begun.
func (l *Leases) Answer(id string) TicketAnswer {
	switch s := l.all[id]; {
	case s == nil || s.ticket == nil || !s.held:
		return TicketOpen
	case s.ticket.taken:
		return TicketTaken
	}
	return TicketGranted
}

// TicketKey returns the register of the ticket with a name.
func TicketKey(name string) string {
	return fmt.Sprintf("%s%.8x", ticketPrefix, sha256.Sum256([]byte(name)))
}

// Ticket begins to acquire the right to start a pod. Of all requests with one name, only those with the first
// nonce get it. The nonce 0 ends the request.
func (l *Leases) Ticket(id string, pod crdt.Ref, name string, nonce uint64) {
	if nonce == 0 {
		l.Drop(id)
	} else if l.Want(id, pod, math.MaxUint64); l.all[id].ticket == nil {
		l.all[id].ticket = &ticket{key: TicketKey(name), claim: binary.BigEndian.AppendUint64(nil, nonce)}
	}
}

func (l *Leases) askTicket(s *lease) {
	t, v := s.ticket, l.voting
	if v.attempts[t.key] != nil { // a double of the pod is asking from this machine, and a register has one round at a time
		s.busy, s.next = false, v.clock.Boot+leastWait
		return
	}

	if t.epoch == 0 {
		t.epoch, t.asked = v.set.Epoch, v.clock.Boot
	}
	v.change(t.key, func(present []byte) ([]byte, error) {
		switch {
		case present != nil:
			return present, nil
		case t.epoch != v.set.Epoch && v.over(t.asked): // new voters may have dropped the register meanwhile
			return []byte{0}, nil
		}
		return t.claim, nil
	}, func(a *attempt) {
		if a.round.State() != quorum.Chosen || l.all[s.id] != s {
			l.answered(s, a, l.voting.clock.Boot)
			return
		}
		s.held, s.until, t.taken = true, math.MaxInt64, !bytes.Equal(a.round.Value(), t.claim) // it stays busy, since there is nothing to renew
		l.holders.Granted(s.ref, false)
		l.tell(s)
	})
}
