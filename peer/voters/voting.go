package voters

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// Keys of the private key space.
const (
	keyToken       = "voter/token" // token of this machine's seat
	keyReady       = "voter/ready" // voter set in which it votes
	registerPrefix = "register/"   // its promises and accepted values, by register
)

// Voting is this machine's part in the quorum. It holds the voter set that the authorisation log proves,
// the machine's promises and accepted values if it is a voter, and its attempts to change registers.
//
// Invariant: a voter answers only for its current set, and only once it holds every value that was
// chosen before. It never answers for an earlier set again.
type Voting struct {
	// Placed reports whether a register is the lease or the ticket of an object that is placed on a machine. Without it, machines with
	// the rank member get neither.
	Placed func(machine crdt.MachineID, key string) bool

	self   crdt.MachineID
	name   string
	bootID uint64 // see [Config.BootID]
	key    ed25519.PrivateKey
	clock  *turn.Clock
	random *rand.Rand
	trust  *turn.Directory
	core   Core

	set   identity.VoterSet
	id    crdt.ID // of set
	since time.Time
	token uint64
	// ready is the last set in which this machine voted. Its registers are complete up to that set.
	// Zero means that it never was a voter.
	ready crdt.ID
	// entered is the reading of the boot-time clock when it began to vote in that set; zero if that was before this start.
	entered   time.Duration
	registers map[string]*acceptor
	// copied holds the previous voters whose registers are merged, or that have adopted a reset. left is
	// the reading of the boot-time clock when a machine last did so, this one included.
	copied   map[crdt.MachineID]bool
	left     time.Duration
	nextCopy time.Time

	counters map[string]uint64 // counter that the next ballot exceeds, by register
	usedUp   bool              // a machine used a counter that honest machines don't reach in this set
	attempts map[string]*attempt

	// The fields below concern changes of the voter set.

	seats     map[crdt.MachineID]candidate // seats that machines requested
	zones     map[crdt.MachineID]string    // see [SetZones]
	stale     bool                         // a change may be due
	nextLook  time.Time
	nextOffer time.Time
	// resetAt is when a logged reset of the voters takes effect; zero if there is none.
	resetAt time.Time
	// resignsUntil is the time until which this machine wants no seat; see [Voting.Resign].
	resignsUntil time.Time
	// lostAt is when the quorum was permanently lost; zero if it was not.
	lostAt time.Time
}

// Config configures a [Voting]. All fields are required, except Key.
type Config struct {
	Self crdt.MachineID
	Name string // of this machine
	// Key signs votes. Without it this machine can't change the voter set.
	Key    ed25519.PrivateKey
	Clock  *turn.Clock
	Random *rand.Rand
	Trust  *turn.Directory
	// BootID tells this computer from a clone with the same key. Zero means that it can't be told.
	BootID uint64
}

// Core is the part of the core that voters use.
type Core interface {
	// Send sends a message to another machine, once this turn is durable.
	Send(to crdt.MachineID, m wire.Message)
	// Save writes a key of the private key space, or deletes it if the value is nil.
	Save(key string, value []byte)
	// Alive reports whether a machine is alive, as seen from here.
	Alive(m crdt.MachineID) bool
	// Reached reports whether a machine is alive and, as far as this peer knows, data can be sent to it.
	Reached(m crdt.MachineID) bool
	// Connected returns the other machines with a connection, sorted by ID.
	Connected() []crdt.MachineID
}

// New returns this machine's part in the quorum. Load restores its state.
func New(cfg Config, core Core) *Voting {
	return &Voting{
		self: cfg.Self, name: cfg.Name, key: cfg.Key, clock: cfg.Clock, random: cfg.Random, trust: cfg.Trust, core: core,
		registers: map[string]*acceptor{}, copied: map[crdt.MachineID]bool{}, counters: map[string]uint64{},
		attempts: map[string]*attempt{}, seats: map[crdt.MachineID]candidate{}, stale: true, bootID: cfg.BootID,
	}
}

// Load restores the state from disk. A disk that failed its start check may have lost promises.
// Then this machine gives up its seat and requests a new one.
func (v *Voting) Load(local map[string][]byte, sound bool) error {
	v.set = v.chosen()
	if !sound {
		v.id = v.set.ID()
		v.resign(local)
		return nil
	}
	if raw := local[keyToken]; len(raw) == 8 {
		v.token = binary.BigEndian.Uint64(raw)
	}
	copy(v.ready[:], local[keyReady])
	if last, _ := v.trust.Known.VoterSet(v.ready); last.Epoch > 0 {
		v.set = last // follow continues from this set
	}
	v.id = v.set.ID()
	for _, key := range turn.SortedKeys(local) {
		name, ok := strings.CutPrefix(key, registerPrefix)
		if !ok {
			continue
		}
		r := &wire.Reader{Rest: local[key]}
		a := r.Acceptor()
		v.registers[name] = &acceptor{Acceptor: a, others: a.Promised.Counter}
		if r.Err != nil {
			return fmt.Errorf("read register %q: %w", name, r.Err)
		}
	}
	_, joined := local[keyToken]
	v.begin(joined)
	return nil
}

// resign deletes the seat and its registers. It saves a new token at once. Otherwise the next start
// could take an old disk for that of a new cluster.
func (v *Voting) resign(local map[string][]byte) {
	for _, key := range turn.SortedKeys(local) {
		if key == keyReady || strings.HasPrefix(key, registerPrefix) {
			v.core.Save(key, nil)
		}
	}
	v.drawToken()
}

// SaveToken returns the write that gives a new disk the token of a seat.
func SaveToken(token uint64) crdt.LocalWrite {
	return crdt.LocalWrite{Key: keyToken, Value: binary.BigEndian.AppendUint64(nil, token)}
}

// SaveJoin returns the write that marks a new disk as that of a machine that has joined. Such a disk never holds the first
// seat, even if the machine once created the cluster: its promises are lost.
func SaveJoin() crdt.LocalWrite { return SaveToken(0) }

func (v *Voting) drawToken() {
	v.token = v.random.Uint64() | 1 // never 0
	v.core.Save(keyToken, binary.BigEndian.AppendUint64(nil, v.token))
}

// begin draws a machine's token at its first start. The machine that created the cluster is the
// first voter, and takes its token from the log, unless it has joined again.
func (v *Voting) begin(joined bool) {
	if v.token != 0 {
		return
	}
	v.drawToken()
	if seat, ok := v.set.Seat(v.self); ok && v.set.Epoch == 1 && !joined {
		v.token = seat.Token
		v.core.Save(keyToken, binary.BigEndian.AppendUint64(nil, v.token))
		v.becomeReady()
	}
}

func (v *Voting) becomeReady() {
	v.tidy()
	v.ready, v.entered = v.id, v.clock.Boot
	v.core.Save(keyReady, v.ready[:])
	v.Touch()
}

// votes reports whether this machine has a vote in the epoch.
func (v *Voting) votes(epoch uint64) bool {
	return epoch == v.set.Epoch && v.ready == v.id && v.seated()
}

// seated reports whether this machine, with this disk, has a seat.
func (v *Voting) seated() bool { return slices.Contains(v.set.Seats, v.Seat()) }

// resetAfter is the delay before a reset takes effect. If a quorum still exists, it chooses the
// next voter set in that time, which voids the reset.
const resetAfter = 30 * time.Second

// chosen returns the latest voter set that is not a reset, or the first one.
func (v *Voting) chosen() identity.VoterSet {
	set := v.trust.Known.Voters()
	for set.Epoch > 1 {
		if _, reset := v.trust.Known.VoterSet(set.ID()); !reset {
			break
		}
		set, _ = v.trust.Known.VoterSet(set.Previous)
	}
	return set
}

// follow adopts the voter set that the authorisation log proves. Before a reset it first adopts the
// last set that was chosen. Otherwise voters of different epochs could not choose the set that
// voids the reset.
func (v *Voting) follow() {
	next := v.trust.Known.Voters()
	if next.Equal(v.set) {
		v.resetAt = time.Time{}
		return
	}
	before, reset, follows := v.compare(next)
	if reset && v.set.Epoch > 0 {
		if before.ID() != v.id {
			v.replace(before, follows)
		}
		if v.resetAt.IsZero() {
			v.resetAt = v.clock.Now.Add(resetAfter)
			v.Touch()
		}
		if v.clock.Now.Before(v.resetAt) {
			return
		}
	}
	v.replace(next, follows && !reset)
}

// replace adopts another voter set. The registers stay only if the set follows from the current one.
func (v *Voting) replace(next identity.VoterSet, follows bool) {
	if !follows {
		v.forget()
	}
	v.adopt(next, next.ID())
}

// compare reports whether there is a reset between the current set and a later one, and whether the
// later set follows from the current one. It also returns the set before the first such reset.
func (v *Voting) compare(next identity.VoterSet) (before identity.VoterSet, reset, follows bool) {
	for s := next; s.Epoch > v.set.Epoch; {
		previous, _ := v.trust.Known.VoterSet(s.Previous)
		if _, r := v.trust.Known.VoterSet(s.ID()); r {
			before, reset = previous, true
		}
		follows = s.Previous == v.id
		s = previous
	}
	return before, reset, follows
}

// forget deletes all registers, since their quorum is no longer valid.
func (v *Voting) forget() {
	for _, key := range turn.SortedKeys(v.registers) {
		v.drop(key)
	}
	v.ready = crdt.ID{}
	v.core.Save(keyReady, nil)
}

func (v *Voting) adopt(next identity.VoterSet, id crdt.ID) {
	v.set, v.id, v.since, v.left = next, id, v.clock.Now, v.clock.Boot
	v.resetAt, v.lostAt, v.nextCopy, v.nextOffer = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	if v.seated() {
		v.nextOffer = v.clock.Now.Add(offerEvery)
	}
	v.usedUp = false
	clear(v.copied)
	clear(v.seats)
	clear(v.counters)
	for _, key := range turn.SortedKeys(v.attempts) {
		v.end(v.attempts[key])
	}
	v.Touch()
	v.enter()
}

// offerLog starts an exchange of authorisation logs, after which both machines agree on the voters.
func (v *Voting) offerLog(to crdt.MachineID) {
	v.core.Send(to, wire.AuthOffer{Known: v.trust.Offer(), Reply: true})
}

// NextWake returns the time of the next action without an event.
func (v *Voting) NextWake() time.Time {
	next := turn.Earliest(v.resetAt, v.restoreAt())
	for _, a := range v.attempts {
		next = turn.Earliest(next, a.again, a.until)
	}
	if v.stale && v.attempts[votersKey] == nil && mayPropose(v) {
		next = turn.Earliest(next, v.nextLook)
	}
	if v.Lists(v.self) && !v.votes(v.set.Epoch) {
		next = turn.Earliest(next, v.nextOffer)
	}
	if v.seated() && v.ready != v.id {
		next = turn.Earliest(next, v.nextCopy)
	}
	return next
}

// Lists reports whether a machine is a voter.
func (v *Voting) Lists(m crdt.MachineID) bool {
	_, ok := v.set.Seat(m)
	return ok
}

// Set returns the voter set that this machine goes by.
func (v *Voting) Set() identity.VoterSet { return v.set }

// Seat returns this machine's seat, whether or not it is in the voter set.
func (v *Voting) Seat() identity.Seat { return identity.Seat{Machine: v.self, Token: v.token} }

// Follow adopts the voter set of new authorisation records.
func (v *Voting) Follow() {
	v.follow()
	v.Touch()
}

// Receive handles a message about the registers or the voters.
func (v *Voting) Receive(from crdt.MachineID, m wire.Message) {
	switch m := m.(type) {
	case wire.Propose:
		v.receivePropose(from, m)
	case wire.Answered:
		v.receiveAnswered(from, m)
	case wire.Candidate:
		v.receiveCandidate(from, m)
	case wire.CopyAsk:
		v.receiveCopyAsk(from, m)
	case wire.Copy:
		v.receiveCopy(from, m)
	}
}
