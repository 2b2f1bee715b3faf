package identity

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"starling.dev/starling/crdt"
)

// Seat is a voter's place in the quorum. The voter draws the token and keeps it on its disk beside
// its promises. A voter that lost that disk has another token, and can't vote until the other
// voters replace its seat.
type Seat struct {
	Machine crdt.MachineID
	Token   uint64
}

// VoterSet is the set of voters of an epoch.
type VoterSet struct {
	// Epoch is 1 + the epoch of the previous set.
	Epoch uint64
	// Seats are ascending by machine. A set has 1 to MaxVoters of them.
	Seats []Seat
	// Previous is the ID of the previous set; zero for the first set.
	Previous crdt.ID
}

// Voters states that a voter set follows another one. Either a majority of the previous voters
// signed it, or it resets the quorum. A reset has no votes, and its issuer is the only voter.
type Voters struct {
	VoterSet
	// Ballot is the ballot at which the set was chosen, as the voters encode it.
	Ballot []byte
	Votes  []Vote // ascending by machine
}

// Vote is a voter's signature for a set that it accepted, see [SignVote].
type Vote struct {
	Machine   crdt.MachineID
	Signature []byte
}

// Signatures about voters begin with one of these contexts, so that none can be mistaken for another.
const (
	voteContext = "starling vote\x00"
	seatContext = "starling seat\x00"
	quitContext = "starling resignation\x00"
	maxBallot   = 64
)

// ID returns the hash of the set, which also covers all sets before it. It is zero for epoch 0.
func (s VoterSet) ID() crdt.ID {
	if s.Epoch == 0 {
		return crdt.ID{}
	}
	return sha256.Sum256(s.Encode())
}

// Equal reports whether both sets are the same. It is cheaper than comparing IDs.
func (s VoterSet) Equal(o VoterSet) bool {
	return s.Epoch == o.Epoch && s.Previous == o.Previous && slices.Equal(s.Seats, o.Seats)
}

// Encode returns the set's canonical encoding.
func (s VoterSet) Encode() []byte {
	e := &encoder{}
	s.encode(e)
	return e.buf
}

// DecodeVoterSet decodes the result of [VoterSet.Encode].
func DecodeVoterSet(raw []byte) (VoterSet, error) {
	d := &decoder{rest: raw}
	s := d.voterSet()
	return s, d.end()
}

// Machines returns the machines of the voters.
func (s VoterSet) Machines() []crdt.MachineID {
	var ids []crdt.MachineID
	for _, seat := range s.Seats {
		ids = append(ids, seat.Machine)
	}
	return ids
}

// Seat returns a machine's seat, if it has one.
func (s VoterSet) Seat(m crdt.MachineID) (Seat, bool) {
	i := slices.IndexFunc(s.Seats, func(s Seat) bool { return s.Machine == m })
	if i < 0 {
		return Seat{}, false
	}
	return s.Seats[i], true
}

// Next returns the set of the next epoch, with the same seats.
func (s VoterSet) Next() VoterSet {
	return VoterSet{Epoch: s.Epoch + 1, Seats: slices.Clone(s.Seats), Previous: s.ID()}
}

// With returns the set of the next epoch, in which a machine has the given seat.
func (s VoterSet) With(seat Seat) VoterSet {
	next := s.Without(seat.Machine)
	next.Seats = append(next.Seats, seat)
	slices.SortFunc(next.Seats, func(a, b Seat) int { return a.Machine.Compare(b.Machine) })
	return next
}

// Without returns the set of the next epoch, in which a machine has no seat.
func (s VoterSet) Without(m crdt.MachineID) VoterSet {
	next := s.Next()
	next.Seats = slices.DeleteFunc(next.Seats, func(seat Seat) bool { return seat.Machine == m })
	return next
}

// SignVote returns a voter's signature that it accepted a set at a ballot.
func SignVote(key ed25519.PrivateKey, cluster ClusterID, ballot []byte, set crdt.ID) Vote {
	return Vote{Machine: IDOf(publicOf(key)), Signature: ed25519.Sign(key, voteText(cluster, ballot, set))}
}

func voteText(cluster ClusterID, ballot []byte, set crdt.ID) []byte {
	return slices.Concat([]byte(voteContext), cluster[:], set[:], ballot)
}

// CheckVote reports whether a machine of the cluster signed the vote.
func (s *Snapshot) CheckVote(ballot []byte, set crdt.ID, v Vote) bool {
	m, ok := s.ByID(v.Machine)
	return ok && s.verify(m.PublicKey, voteText(s.cluster, ballot, set), v.Signature)
}

// SignSeat returns a machine's signed request for a seat in the set after the given one.
func SignSeat(key ed25519.PrivateKey, cluster ClusterID, after crdt.ID, token uint64) []byte {
	return ed25519.Sign(key, seatText(cluster, after, token))
}

func seatText(cluster ClusterID, after crdt.ID, token uint64) []byte {
	return binary.BigEndian.AppendUint64(slices.Concat([]byte(seatContext), cluster[:], after[:]), token)
}

// CheckSeat reports whether a machine of the cluster signed the request for the seat.
func (s *Snapshot) CheckSeat(after crdt.ID, seat Seat, signature []byte) bool {
	m, ok := s.ByID(seat.Machine)
	return ok && s.verify(m.PublicKey, seatText(s.cluster, after, seat.Token), signature)
}

// SignResignation returns a voter's signed request to have no seat in the set after the given one.
func SignResignation(key ed25519.PrivateKey, cluster ClusterID, after crdt.ID) []byte {
	return ed25519.Sign(key, resignationText(cluster, after))
}

func resignationText(cluster ClusterID, after crdt.ID) []byte {
	return slices.Concat([]byte(quitContext), cluster[:], after[:])
}

// CheckResignation reports whether a machine of the cluster signed the resignation.
func CheckResignation(s *Snapshot, after crdt.ID, voter crdt.MachineID, signature []byte) bool {
	m, ok := s.ByID(voter)
	return ok && s.verify(m.PublicKey, resignationText(s.cluster, after), signature)
}

// signed checks the votes of a record. The signers must have been admitted in its past.
func (l *Log) signed(b Voters, before past) bool {
	text := voteText(l.id, b.Ballot, b.ID())
	return !slices.ContainsFunc(b.Votes, func(v Vote) bool {
		i := slices.IndexFunc(l.admits[v.Machine], before.has)
		if i < 0 {
			return true
		}
		a, _ := admission(l.nodes[l.admits[v.Machine][i]].rec.Body)
		return !l.Verify(a.PublicKey, text, v.Signature)
	})
}

// PublishVoters adds a set that the voters chose to the log.
func (l *Log) PublishVoters(key ed25519.PrivateKey, clock uint64, b Voters) error {
	if _, err := l.issue(key, clock, b); err != nil {
		return fmt.Errorf("publish voters: %w", err)
	}
	return nil
}

// ResetVoters makes the machine with this key the only voter, without a vote of the current voters.
// token is the token of its seat.
func (l *Log) ResetVoters(key ed25519.PrivateKey, clock uint64, token uint64) error {
	present := l.Snapshot().Voters()
	set := VoterSet{Epoch: present.Epoch + 1, Seats: []Seat{{IDOf(publicOf(key)), token}}, Previous: present.ID()}
	if _, err := l.issue(key, clock, Voters{VoterSet: set}); err != nil {
		return fmt.Errorf("reset the quorum: %w", err)
	}
	return nil
}

// refuseVoters returns why a set is not a valid successor of the one that it names, or "" if it is.
func (v *view) refuseVoters(nd *node, b Voters) string {
	previous, known := v.sets[b.Previous]
	switch {
	case !known && !b.Previous.IsZero():
		return "it follows a voter set that is not in the log"
	case b.Epoch != previous.Epoch+1:
		return fmt.Sprintf("its epoch is %d, but it follows epoch %d", b.Epoch, previous.Epoch)
	case len(b.Votes) > 0:
		return v.refuseVotes(previous, b.Votes)
	case len(b.Seats) != 1 || b.Seats[0].Machine != nd.issuer:
		return "no voter signed it, and it names others than its issuer"
	case !known && slices.ContainsFunc(v.voters, nd.past.has):
		return "the cluster already had voters"
	}
	return ""
}

func (v *view) refuseVotes(previous VoterSet, votes []Vote) string {
	have := 0
	for _, vote := range votes {
		if _, ok := previous.Seat(vote.Machine); ok {
			have++
		}
	}
	if need := v.majority(previous); have < need {
		return fmt.Sprintf("%d of the %d voters before signed it, and it takes %d", have, len(previous.Seats), need)
	}
	return ""
}

// majority returns the number of votes that a decision takes: more than half of the voters. If one
// of two voters was removed from the cluster, one vote is enough. The two could never form a
// majority again, and the removal decides which half continues.
func (v *view) majority(s VoterSet) int {
	if len(s.Seats) == 2 && (v.wasRemoved(s.Seats[0].Machine) || v.wasRemoved(s.Seats[1].Machine)) {
		return 1
	}
	return len(s.Seats)/2 + 1
}

// wasRemoved reports whether a machine was ever removed, even if a root restored it. Decisions that
// followed from the removal stay valid.
func (v *view) wasRemoved(m crdt.MachineID) bool { return len(v.cutsOf(m)) > 0 }

// Voters returns the current voter set, or epoch 0 if there never was one. A removed machine keeps
// its seat, and so adds to the size of a majority, until the next epoch.
func (s *Snapshot) Voters() VoterSet { return s.voters }

// VoterSet returns the set with an ID, and whether it comes from a reset instead of a vote.
func (s *Snapshot) VoterSet(id crdt.ID) (set VoterSet, reset bool) {
	set = s.judge.sets[id]
	return set, !s.chosen[id]
}

// Replaced returns the machines whose vote a reset ends: the voters of the last chosen set before it,
// and of every set since. It omits those that were removed before the reset, since the reset states
// that they are off.
func (s *Snapshot) Replaced(reset crdt.ID) []crdt.MachineID {
	last := s.judge.sets[reset]
	chain := map[crdt.ID]bool{reset: true}
	for last.Epoch > 1 && !s.chosen[last.ID()] {
		chain[last.Previous] = true
		last = s.judge.sets[last.Previous]
	}
	var voters []crdt.MachineID
	var before []past // of the records by which a manager states the reset
	for _, i := range s.judge.voters {
		nd := s.judge.nodes[i]
		if s.judge.refuse(i) != "" || (!chain[nd.voters] && !signedAsManager(s, i)) { // a member can make up sets
			continue
		}
		if set := s.judge.sets[nd.voters]; set.Epoch >= last.Epoch {
			voters = append(voters, set.Machines()...)
		}
		if nd.voters == reset && signedAsManager(s, i) {
			before = append(before, nd.past)
		}
	}
	slices.SortFunc(voters, crdt.MachineID.Compare)
	return slices.DeleteFunc(slices.Compact(voters), func(m crdt.MachineID) bool {
		if s.HasRanks() && !admittedAsManager(s.judge, m, s.judge.limit) {
			return true // a demoted voter has made up its seat
		}
		return slices.ContainsFunc(before, func(p past) bool { return removedWithin(s, m, p) })
	})
}

// Majority returns the number of votes that a decision of a voter set takes.
func (s *Snapshot) Majority(set VoterSet) int { return s.judge.majority(set) }

// WasRemoved reports whether a machine was ever removed, even if a root restored it.
func (s *Snapshot) WasRemoved(m crdt.MachineID) bool { return s.judge.wasRemoved(m) }

func (b Voters) encode(e *encoder) {
	b.VoterSet.encode(e)
	e.bytes(b.Ballot)
	e.uint(uint64(len(b.Votes)))
	for _, v := range b.Votes {
		e.fixed(v.Machine[:])
		e.fixed(v.Signature)
	}
}

func (s VoterSet) encode(e *encoder) {
	e.uint(s.Epoch)
	e.uint(uint64(len(s.Seats)))
	for _, seat := range s.Seats {
		e.fixed(seat.Machine[:])
		e.uint(seat.Token)
	}
	e.fixed(s.Previous[:])
}

func (d *decoder) voterSet() VoterSet {
	s := VoterSet{Epoch: d.uint(maxStamp)}
	for range d.count(MaxVoters) {
		s.Seats = append(s.Seats, Seat{Machine: d.machine(), Token: d.uint(1<<64 - 1)})
	}
	d.fixed(s.Previous[:])
	if len(s.Seats) == 0 || !ascending(s.Seats, func(a, b Seat) int { return a.Machine.Compare(b.Machine) }) {
		d.fail("the voters are missing, repeated or out of order")
	}
	return s
}

func (d *decoder) voters() Voters {
	b := Voters{VoterSet: d.voterSet(), Ballot: d.bytes(maxBallot)}
	for range d.count(MaxVoters) {
		v := Vote{Machine: d.machine(), Signature: make([]byte, ed25519.SignatureSize)}
		d.fixed(v.Signature)
		b.Votes = append(b.Votes, v)
	}
	if !ascending(b.Votes, func(a, b Vote) int { return a.Machine.Compare(b.Machine) }) {
		d.fail("the votes are repeated or out of order")
	}
	return b
}
