package voters

import (
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// recorder notes the receivers of messages.
type recorder struct {
	Core
	sent []crdt.MachineID
}

func (r *recorder) Send(to crdt.MachineID, _ wire.Message) { r.sent = append(r.sent, to) }

func TestAConnectionRestartsOnlyOldRounds(t *testing.T) {
	for age, restarts := range map[time.Duration]bool{100 * time.Millisecond: false, time.Second: true} {
		voter, core, clock := crdt.MachineID{1}, &recorder{}, &turn.Clock{Now: time.Unix(1000, 0), Boot: time.Minute}
		v := New(Config{Clock: clock}, core)
		v.set = identity.VoterSet{Epoch: 1, Seats: []identity.Seat{{Machine: voter}}}
		l := NewLeases(v, nil)
		l.all["pod"] = &lease{id: "pod", held: true, busy: true, last: grant{Length: LeaseLength}, until: clock.Boot + time.Second}
		ended := false
		v.attempts[LeaseKey("pod")] = &attempt{
			key: LeaseKey("pod"), until: clock.Now.Add(attemptTime - age), done: func(*attempt) { ended = true },
			round: quorum.NewRound(quorum.Ballot{Epoch: 1, Counter: 1}, v.set.Machines(), 1, nil),
		}

		l.Connected(voter)
		if askedAgain := len(core.sent) == 1; ended != restarts || askedAgain == restarts {
			t.Errorf("a round of %v: ended is %v, and %d requests were sent", age, ended, len(core.sent))
		}
	}
}
