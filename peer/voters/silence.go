package voters

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// The voters are asked about a silent machine that blocks something. They notice it at about the same time as this machine, so the
// pause doubles from firstAsk to askEvery. voteTTL is the time for which an answer is valid.
const (
	firstAsk = 125 * time.Millisecond
	askEvery = 2 * time.Second
	voteTTL  = 6 * time.Second
)

// inquiry holds the voters' answers about one machine.
type inquiry struct {
	asked time.Time
	pause time.Duration           // after that question
	votes map[crdt.MachineID]vote // last answer of each voter
}

type vote struct {
	silent bool
	epoch  uint64
	at     time.Time
}

// Silence holds the voters' answers about machines that this one considers silent.
type Silence struct {
	voting    *Voting
	inquiries map[crdt.MachineID]*inquiry
	reprieve  reprieve
}

// NewSilence returns a record of the verdicts of the given voters.
func NewSilence(v *Voting) *Silence {
	return &Silence{voting: v, inquiries: map[crdt.MachineID]*inquiry{}}
}

func (s *Silence) about(id crdt.MachineID) *inquiry {
	if s.inquiries[id] == nil {
		s.inquiries[id] = &inquiry{votes: map[crdt.MachineID]vote{}}
	}
	return s.inquiries[id]
}

// IsVoter reports whether a machine is a voter.
func (s *Silence) IsVoter(id crdt.MachineID) bool { return s.voting.Lists(id) }

// Forget drops the votes about a machine, since its liveness has changed, as seen from here.
func (s *Silence) Forget(id crdt.MachineID) {
	delete(s.inquiries, id)
	s.CountVoters()
}

// Silent reports whether a majority of the voters found the machine silent within the last voteTTL.
// It also returns how many did, and the number of all voters.
func (s *Silence) Silent(id crdt.MachineID) (silent bool, yes, of int) {
	votes, set, now := s.about(id).votes, s.voting.set, s.voting.clock.Now
	for _, seat := range set.Seats {
		if a, ok := votes[seat.Machine]; ok && a.silent && a.epoch == set.Epoch && now.Sub(a.at) <= voteTTL {
			yes++
		}
	}
	return yes > len(set.Seats)/2, yes, len(set.Seats)
}

// Ask asks every voter about a silent machine that something waits for, unless [Silence.NextAsk] is still to come.
// It reports whether this machine's own vote changed the verdict.
func (s *Silence) Ask(id crdt.MachineID) (verdict bool) {
	v := s.voting
	if v.core.Alive(id) || v.clock.Now.Before(s.NextAsk(id)) {
		return false
	}
	q := s.about(id)
	q.asked, q.pause = v.clock.Now, min(max(2*q.pause, firstAsk), askEvery)
	for _, seat := range v.set.Seats {
		if seat.Machine != v.self {
			v.core.Send(seat.Machine, wire.Ask{Nonce: v.random.Uint64(), Machine: id, Epoch: v.set.Epoch})
		} else if v.votes(v.set.Epoch) {
			verdict = s.note(id, v.self, vote{silent: true, epoch: v.set.Epoch, at: v.clock.Now})
		}
	}
	return verdict
}

// NextAsk returns when the voters may be asked about a machine again.
func (s *Silence) NextAsk(id crdt.MachineID) time.Time {
	next := s.about(id).asked.Add(s.about(id).pause)
	if until := s.Reprieve(); until.After(next) {
		return until
	}
	return next
}

// note records a voter's answer, and reports whether that changes the majority's verdict.
func (s *Silence) note(id, voter crdt.MachineID, a vote) (verdict bool) {
	before, _, _ := s.Silent(id)
	s.about(id).votes[voter] = a
	after, _, _ := s.Silent(id)
	return after != before
}

// ReceiveAsk answers as a voter, from this machine's current view. If it has no vote in the asker's
// epoch, it offers its authorisation log instead.
func (s *Silence) ReceiveAsk(from crdt.MachineID, m wire.Ask) {
	v := s.voting
	if !v.votes(m.Epoch) {
		v.offerLog(from)
		return
	}
	silent := !v.core.Alive(m.Machine) && !s.premature(from)
	v.core.Send(from, wire.Vote{Nonce: m.Nonce, Machine: m.Machine, Silent: silent, Epoch: m.Epoch})
}

// ReceiveVote records a voter's answer. It reports whether that changes the verdict on the machine.
func (s *Silence) ReceiveVote(from crdt.MachineID, m wire.Vote) (verdict bool) {
	v, silent := s.voting, m.Silent && !s.premature(from)
	return m.Epoch == v.set.Epoch && v.Lists(from) && s.note(m.Machine, from, vote{silent: silent, epoch: m.Epoch, at: v.clock.Now})
}
