package turn

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// Turn is the common ground of a core's parts.
type Turn struct {
	Clock
	// Self is this machine.
	Self Machine
	// Random is the only source of randomness.
	Random  *rand.Rand
	Trust   *Directory
	Members *Members
	// Out holds the effects of the turn so far.
	Out Effects
}

// New returns the first turn of a core.
func New(self Machine, trust *Directory, seed uint64, now time.Time) *Turn {
	return &Turn{
		Clock: Clock{Now: now}, Self: self, Random: rand.New(rand.NewPCG(seed, 0x5741524c494e4753)), Trust: trust, Members: newMembers(self.ID),
	}
}

// Send sends a message to another machine, once the turn is durable.
func (t *Turn) Send(to crdt.MachineID, m wire.Message) {
	if to != t.Self.ID {
		t.Out.Send = append(t.Out.Send, wire.Envelope{To: to, Message: m})
	}
}

// Save writes a key of the private key space, or deletes it if the value is nil.
func (t *Turn) Save(key string, value []byte) {
	t.Out.Commit.Local = append(t.Out.Commit.Local, crdt.LocalWrite{Key: key, Value: value})
}

// Clock is the time of the latest event. Only the core sets it.
type Clock struct {
	// Now never runs backwards.
	Now time.Time
	// Boot is the latest reading of the boot-time clock, which includes suspend and never jumps. Begun
	// is the first reading since the core's start. Both are zero if there is no such clock.
	Boot, Begun time.Duration
}

// SetBoot sets the reading of the boot-time clock.
func (c *Clock) SetBoot(since time.Duration) {
	if c.Boot = max(c.Boot, since); c.Begun == 0 {
		c.Begun = c.Boot
	}
}

// Earliest returns the earliest time. A zero time means never.
func Earliest(times ...time.Time) time.Time {
	var first time.Time
	for _, t := range times {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	return first
}

// SortedKeys returns the keys of a map in order. It allocates nothing for an empty map.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
