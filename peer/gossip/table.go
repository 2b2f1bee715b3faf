package gossip

import (
	"bytes"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
)

// maxOutsiders limits how many machines outside the cluster are remembered.
const maxOutsiders = 256

// table holds the known machines of the cluster: the members that gossip reported since the
// start, and the rows of the saved peer table. Gossip only hints at which are alive;
// [Membership.verify] decides.
type table struct {
	self crdt.MachineID
	now  func() time.Time

	mu      sync.RWMutex
	members map[crdt.MachineID]*record
	known   map[crdt.MachineID]Known
	// found holds where mutual TLS last found each machine. A row repeats that only if it is not the advertised address, so that
	// dials within a LAN cause no writes.
	found map[crdt.MachineID]netip.AddrPort
	// outsiders may have been admitted a moment ago, before this machine learned of it.
	outsiders map[crdt.MachineID]Known
	// changed holds the members to report. knownChanged means that the rows must be saved.
	changed      map[crdt.MachineID]Member
	knownChanged bool
	doubted      []crdt.MachineID // members to verify
	// wake and doubts have capacity 1: a second signal before the first is received adds
	// nothing.
	wake, doubts chan struct{}
}

// record is a member with the evidence for its state.
type record struct {
	Member
	hinted   bool // gossip reports it as alive
	verified bool // its verification is running
	again    bool // it needs another verification afterwards
}

func newTable(self crdt.MachineID, known []Known, now func() time.Time) *table {
	t := &table{
		self:      self,
		now:       now,
		members:   map[crdt.MachineID]*record{},
		known:     map[crdt.MachineID]Known{},
		found:     map[crdt.MachineID]netip.AddrPort{},
		outsiders: map[crdt.MachineID]Known{},
		changed:   map[crdt.MachineID]Member{},
		wake:      make(chan struct{}, 1),
		doubts:    make(chan struct{}, 1),
	}
	for _, k := range known {
		if k.ID != self && !k.ID.IsZero() && k.Addr.IsValid() {
			t.known[k.ID], t.found[k.ID] = k, k.Found
		}
	}
	return t
}

// report records gossip about a member. It believes the state of a new member at once; a
// changed state must be verified first.
func (t *table) report(m Member, alive bool) {
	if m.ID == t.self {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.members[m.ID]
	if r == nil {
		r = &record{}
		t.members[m.ID] = r
		m.Alive, m.Since = alive, t.now()
	} else {
		m.Alive, m.Since, m.Early = r.Alive, r.Since, r.Early
	}
	r.hinted = alive
	t.setLocked(r, m)
	if r.Alive != alive {
		t.doubtLocked(r)
	}
}

// setLocked updates a member, and notes that it must be reported and saved.
func (t *table) setLocked(r *record, m Member) {
	if r.Member == m {
		return
	}
	r.Member = m
	t.changed[m.ID] = m
	t.putLocked(rowOf(m, t.known[m.ID]))
	syncs.Signal(t.wake)
}

// putLocked fills in a row's Found and stores the row. If it has changed, it must be saved.
func (t *table) putLocked(row Known) {
	row.Found = t.found[row.ID]
	if row.Found == row.streams() {
		row.Found = netip.AddrPort{}
	}

	if t.known[row.ID] != row {
		t.known[row.ID], t.knownChanged = row, true
		syncs.Signal(t.wake)
	}
}

// foundAt records the address at which a machine has proved its key to a dial.
func (t *table) foundAt(id crdt.MachineID, at netip.AddrPort) {
	t.mu.Lock()
	defer t.mu.Unlock()

	row, known := t.known[id]
	if row.Found.IsValid() && row.Found.Port() != row.StreamPort && at.Port() == row.StreamPort {
		return // only a person can name a mapped port again
	}

	t.found[id] = at
	if known {
		t.putLocked(row)
	}
}

// rowOf returns a member's row of the peer table. A machine that has just started does not know yet where others see it, and
// that address may be the only way to it. So the row keeps the one from before, or the public address that it was joined at.
func rowOf(m Member, before Known) Known {
	row := Known{ID: m.ID, Name: m.Name, Addr: m.Addr, StreamPort: m.StreamPort, Seen: m.Seen, Also: m.Also}
	switch {
	case row.Seen.IsValid() || isPublic(m.Addr.Addr()):
	case isPublic(before.Addr.Addr()):
		row.Seen = before.Addr.Addr()
	default:
		row.Seen = before.Seen
	}
	return row
}

func (t *table) setAliveLocked(r *record, alive bool) {
	if r.Alive != alive {
		m := r.Member
		m.Alive, m.Since, m.Early = alive, t.now(), false
		t.setLocked(r, m)
	}
}

// reached records that a machine proved its key over a connection.
func (t *table) reached(id crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.members[id]; r != nil {
		t.setAliveLocked(r, true)
	}
}

// doubt requests the verification of a member.
func (t *table) doubt(id crdt.MachineID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.members[id]; r != nil {
		t.doubtLocked(r)
	}
}

func (t *table) doubtLocked(r *record) {
	if r.verified {
		r.again = true
		return
	}
	r.verified = true
	t.doubted = append(t.doubted, r.ID)
	syncs.Signal(t.doubts)
}

// takeDoubted returns the members to verify. Call [table.judge] for each of them.
func (t *table) takeDoubted() []crdt.MachineID {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.doubted
	t.doubted = nil
	return list
}

// judge records how many attempts in a row failed to reach a member. It returns true if
// that settles the member's state: gossip agrees, and no new doubt came up meanwhile.
func (t *table) judge(id crdt.MachineID, failed int) (settled bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.members[id]
	if r == nil { // it was removed meanwhile
		return true
	}
	there := failed == 0
	if there || !r.hinted || failed >= patience {
		t.setAliveLocked(r, there)
	}
	settled = there == r.hinted && !r.again
	r.verified, r.again = !settled, false
	return settled
}

// meet remembers the address of a machine that doesn't belong to the cluster yet.
func (t *table) meet(m Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.outsiders) >= maxOutsiders {
		clear(t.outsiders)
	}
	t.outsiders[m.ID] = rowOf(m, Known{})
}

// newcomers returns the outsiders that have been admitted meanwhile.
func (t *table) newcomers(admitted func(crdt.MachineID) bool) (rows []Known) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, k := range t.outsiders {
		if admitted(id) {
			rows = append(rows, k)
			t.known[id] = k
			delete(t.outsiders, id)
		}
	}
	return rows
}

// retain drops the machines that no longer belong to the cluster.
func (t *table) retain(admitted func(crdt.MachineID) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, r := range t.members {
		if !admitted(id) {
			t.setAliveLocked(r, false)
			delete(t.members, id)
		}
	}
	maps.DeleteFunc(t.found, func(id crdt.MachineID, _ netip.AddrPort) bool { return !admitted(id) })
	before := len(t.known)
	maps.DeleteFunc(t.known, func(id crdt.MachineID, _ Known) bool { return !admitted(id) })
	if len(t.known) != before {
		t.knownChanged = true
		syncs.Signal(t.wake)
	}
}

// take returns the members that changed since the last call, sorted by ID. It also returns
// the rows of the peer table if they changed, else nil.
func (t *table) take() ([]Member, []Known) {
	t.mu.Lock()
	defer t.mu.Unlock()
	members := slices.SortedFunc(maps.Values(t.changed), compareMembers)
	clear(t.changed)
	if !t.knownChanged {
		return members, nil
	}
	t.knownChanged = false
	return members, t.rowsLocked()
}

func compareMembers(a, b Member) int { return a.ID.Compare(b.ID) }

func (t *table) rowsLocked() []Known {
	rows := make([]Known, 0, len(t.known))
	for _, k := range t.known {
		rows = append(rows, k)
	}
	slices.SortFunc(rows, func(a, b Known) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return rows
}

// list returns every member but this machine, sorted by ID.
func (t *table) list() []Member {
	t.mu.RLock()
	defer t.mu.RUnlock()
	members := make([]Member, 0, len(t.members))
	for _, r := range t.members {
		members = append(members, r.Member)
	}
	slices.SortFunc(members, compareMembers)
	return members
}

// where returns the last known address of a machine.
func (t *table) where(id crdt.MachineID) (Known, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	k, ok := t.known[id]
	return k, ok
}

// missing returns the rows of the machines that gossip doesn't report as alive, and the
// number of those that it does.
func (t *table) missing() (rows []Known, alive int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, k := range t.rowsLocked() {
		if r := t.members[k.ID]; r != nil && r.hinted {
			alive++
		} else {
			rows = append(rows, k)
		}
	}
	return rows, alive
}

// addresses returns at most limit addresses of other machines, those of live machines
// first. The order is the same at each start, since it decides which address this machine advertises.
func (t *table) addresses(limit int) (list []netip.Addr) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	rows := t.rowsLocked()
	for _, alive := range []bool{true, false} {
		for _, k := range rows {
			if r := t.members[k.ID]; (r != nil && r.Alive) == alive && len(list) < limit {
				list = append(list, k.Addr.Addr())
			}
		}
	}
	return list
}
