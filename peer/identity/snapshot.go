package identity

import (
	"cmp"
	"crypto/ed25519"
	"slices"

	"starling.dev/starling/crdt"
)

// Machine is a current or removed member of the cluster, as the log describes it.
type Machine struct {
	ID        crdt.MachineID
	PublicKey ed25519.PublicKey
	// Name is unique among the machines that are not removed. It equals Claimed, unless another
	// machine holds that name. Then a part of the ID is appended.
	Name    string
	Claimed string
	// Rival is the other machine that holds the claimed name, or zero.
	Rival crdt.MachineID
	// Admitted is the stamp of the admission.
	Admitted uint64
	Voter    bool
	// Member reports that the machine has the rank member. The others are managers.
	Member bool
	// Removed reports that the machine's key is no longer trusted. Removal is the record, Reason
	// its text, and Remover the machine or root that issued it. A machine that left removed itself.
	Removed bool
	Removal crdt.ID
	Reason  string
	Remover crdt.MachineID
}

// Snapshot is the state of a log at one time. It is immutable, and any number of goroutines may
// read it. It implements [Trust].
type Snapshot struct {
	verify   crdt.Verifier
	cluster  ClusterID
	judge    *view // fully computed: reading it writes nothing
	machines []Machine
	byID     map[crdt.MachineID]int
	byName   map[string]int
	voters   VoterSet
	// votersRecord is the position of the record that states the voters, see [preferRecord].
	votersRecord int
	// chosen are the voter sets that a majority of the previous voters signed.
	chosen map[crdt.ID]bool
	users  *Users // nil without a Lock
	// members maps each machine with the rank member to the ends of the logs that it wrote as a manager.
	members map[crdt.MachineID]crdt.Heads
}

// Snapshot returns the log's current state. The first call after the log has grown computes it.
func (l *Log) Snapshot() *Snapshot {
	if l.view == nil {
		l.view = newSnapshot(l)
	}
	return l.view
}

func newSnapshot(l *Log) *Snapshot {
	nodes := slices.Clip(l.nodes)
	s := &Snapshot{
		verify:  l.Verify,
		cluster: l.id,
		judge:   newJudge(l.genesis, nodes).view(union([]past{{{0, len(nodes)}}}, nil)),
		byID:    map[crdt.MachineID]int{},
		byName:  map[string]int{},
		chosen:  map[crdt.ID]bool{},
	}
	for i := range nodes {
		s.judge.refuse(i)
	}
	for _, cuts := range s.judge.cuts {
		for _, c := range cuts {
			s.judge.refuseCut(c)
		}
	}
	s.findRanks()
	s.findVoters()
	s.findMachines()
	s.users = s.judge.findUsers()
	return s
}

// counting returns the positions whose records are valid, in order.
func (v *view) counting(positions []int) []int {
	var out []int
	for _, i := range positions {
		if v.refuse(i) == "" {
			out = append(out, i)
		}
	}
	slices.SortFunc(out, v.before)
	return out
}

func (s *Snapshot) findMachines() {
	var claims []claim
	for id := range s.judge.admits {
		if c, ok := s.claim(id); ok {
			claims = append(claims, c)
		}
	}
	slices.SortFunc(claims, func(a, b claim) int { return s.judge.before(a.record, b.record) })
	s.settleNames(claims)
	for _, c := range claims {
		s.machines = append(s.machines, c.machine)
	}
	slices.SortFunc(s.machines, func(a, b Machine) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.ID.Compare(b.ID))
	})
	for i, m := range s.machines {
		s.byID[m.ID] = i
		if !m.Removed {
			s.byName[m.Name] = i
		}
	}
}

// claim is a machine and the record by which it claims its name.
type claim struct {
	machine Machine
	record  int
}

func (s *Snapshot) claim(id crdt.MachineID) (claim, bool) {
	admissions := s.judge.counting(s.judge.admits[id])
	if len(admissions) == 0 {
		return claim{}, false
	}
	first := s.judge.nodes[admissions[0]]
	latest := admissions[len(admissions)-1]
	a, _ := admission(first.rec.Body)
	m := Machine{
		ID:        id,
		PublicKey: a.PublicKey,
		Admitted:  first.stamp,
	}
	_, m.Voter = s.voters.Seat(id)
	_, m.Member = s.members[id]
	named, _ := admission(s.judge.nodes[latest].rec.Body)
	m.Claimed = named.Name
	if renames := s.judge.counting(s.judge.renames[id]); len(renames) > 0 {
		if last := renames[len(renames)-1]; s.judge.before(latest, last) < 0 {
			latest = last
			m.Claimed = s.judge.nodes[last].rec.Body.(Rename).Name
		}
	}
	if c, ok := s.openCut(id); ok {
		r, _ := removal(s.judge.nodes[c].rec.Body)
		m.Removed, m.Removal, m.Reason, m.Remover = true, s.judge.nodes[c].rec.id, r.Reason, s.judge.nodes[c].issuer
	}
	return claim{m, latest}, true
}

// openCut returns the first valid cut of a machine that no root lifted.
func (s *Snapshot) openCut(m crdt.MachineID) (int, bool) {
	cuts := s.judge.cutsOf(m)
	cuts = slices.DeleteFunc(cuts, func(c int) bool { return s.judge.restored(m, c, s.judge.limit) })
	if len(cuts) == 0 {
		return 0, false
	}
	return cuts[0], true
}

// removedWithin reports whether a past contains a valid cut of a machine that no root lifted. That need not be its first cut, which
// a member can backdate.
func removedWithin(s *Snapshot, m crdt.MachineID, within past) bool {
	return slices.ContainsFunc(s.judge.cutsOf(m), func(c int) bool { return within.has(c) && !s.judge.restored(m, c, s.judge.limit) })
}

// settleNames gives each name to the first claim. The claims must be in order. A removed machine
// holds no name.
func (s *Snapshot) settleNames(claims []claim) {
	holders := map[string]crdt.MachineID{}
	for i := range claims {
		m := &claims[i].machine
		m.Name = m.Claimed
		if holder, taken := holders[m.Claimed]; m.Removed {
			continue
		} else if taken {
			m.Rival = holder
		} else {
			holders[m.Claimed] = m.ID
		}
	}
	for i := range claims {
		if m := &claims[i].machine; !m.Rival.IsZero() {
			m.Name = freeName(holders, m)
			holders[m.Name] = m.ID
		}
	}
}

// freeName returns the claimed name with as much of the ID as makes it unique.
func freeName(holders map[string]crdt.MachineID, m *Machine) string {
	id := m.ID.String()
	for n := 8; ; n++ {
		name := m.Claimed[:min(len(m.Claimed), maxName-1-n)] + "-" + id[:n]
		if _, taken := holders[name]; !taken || n == len(id) {
			return name
		}
	}
}

// Cluster returns the cluster's ID.
func (s *Snapshot) Cluster() ClusterID { return s.cluster }

// Members returns the machines that are not removed, in the order of their admission.
func (s *Snapshot) Members() []Machine {
	var out []Machine
	for _, m := range s.machines {
		if !m.Removed {
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b Machine) int {
		return cmp.Or(cmp.Compare(a.Admitted, b.Admitted), a.ID.Compare(b.ID))
	})
	return out
}

// ByID returns the machine with an ID, removed or not.
func (s *Snapshot) ByID(id crdt.MachineID) (Machine, bool) {
	i, ok := s.byID[id]
	if !ok {
		return Machine{}, false
	}
	return s.machines[i], true
}

// ByKey returns the machine with a public key, removed or not.
func (s *Snapshot) ByKey(pub ed25519.PublicKey) (Machine, bool) { return s.ByID(IDOf(pub)) }

// ByName returns the machine that holds a name. Removed machines hold none.
func (s *Snapshot) ByName(name string) (Machine, bool) {
	i, ok := s.byName[name]
	if !ok {
		return Machine{}, false
	}
	return s.machines[i], true
}

// Admitted returns the machine with a key, if it is a member now.
func (s *Snapshot) Admitted(pub ed25519.PublicKey) (Machine, bool) {
	m, ok := s.ByKey(pub)
	return m, ok && !m.Removed
}
