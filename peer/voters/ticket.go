package voters

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/quorum"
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

// TicketKey returns the register of the ticket with a name.
func TicketKey(name string) string { return fmt.Sprintf("ticket/%.8x", sha256.Sum256([]byte(name))) }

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
