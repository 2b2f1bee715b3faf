package turn

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
)

// Member is this peer's view of a machine, never a replicated fact.
type Member struct {
	Alive     bool
	Connected bool
	Since     time.Time // time of the last change of Alive
	Heard     time.Time // time of the last message, or of the last fresh entry that another peer passed on
	Early     bool      // it was found silent sooner than usual
	Answered  time.Time // when its kernel has last answered; zero while it is alive
}

// Members holds the liveness of every machine, as seen from here.
type Members struct {
	self crdt.MachineID
	all  map[crdt.MachineID]*Member
	// linked holds the connected members, sorted. It is replaced, never changed.
	linked []crdt.MachineID
	living int // how many others are alive
}

func newMembers(self crdt.MachineID) *Members {
	return &Members{self: self, all: map[crdt.MachineID]*Member{}}
}

// Get returns the record of a machine. An unknown machine is silent since the first call for it.
func (m *Members) Get(id crdt.MachineID, now time.Time) *Member {
	if m.all[id] == nil {
		m.all[id] = &Member{Since: now}
	}
	return m.all[id]
}

// SetAlive records whether a machine is alive, and reports whether that changed.
func (m *Members) SetAlive(id crdt.MachineID, alive bool, now time.Time) bool {
	r := m.Get(id, now)
	if r.Alive == alive {
		return false
	}
	r.Alive, r.Since, r.Answered = alive, now, time.Time{}
	if alive {
		m.living++
	} else {
		m.living--
	}
	return true
}

// Alive reports whether a machine is alive, as seen from here.
func (m *Members) Alive(id crdt.MachineID) bool {
	if id == m.self {
		return true
	}
	r := m.all[id]
	return r != nil && r.Alive
}

// Connect records whether data can be sent to a machine.
func (m *Members) Connect(id crdt.MachineID, up bool, now time.Time) {
	r := m.Get(id, now)
	if r.Connected == up {
		return
	}
	r.Connected = up
	if at, _ := slices.BinarySearchFunc(m.linked, id, crdt.MachineID.Compare); up && id != m.self {
		m.linked = slices.Insert(slices.Clone(m.linked), at, id)
	} else if id != m.self {
		m.linked = slices.Delete(slices.Clone(m.linked), at, at+1)
	}
}

// MaxLinks is the number of members that a peer stays connected to. It connects to others only to
// send something.
const MaxLinks = 16

// Reached reports whether a machine is alive and, as far as this peer knows, data can be sent to it.
func (m *Members) Reached(id crdt.MachineID) bool {
	return id == m.self || m.Alive(id) && (m.all[id].Connected || m.living > MaxLinks)
}

// Connected returns the members that data can be sent to, sorted. The caller may keep the list, but
// must not change it.
func (m *Members) Connected() []crdt.MachineID { return m.linked }

// All calls visit with every machine that was ever seen, sorted by ID.
func (m *Members) All(visit func(crdt.MachineID, *Member)) {
	for _, id := range slices.SortedFunc(maps.Keys(m.all), crdt.MachineID.Compare) {
		visit(id, m.all[id])
	}
}
