package identity

import (
	"crypto/ed25519"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// RestoreMachine lifts every removal of a machine. It requires a root key.
func (l *Log) RestoreMachine(root ed25519.PrivateKey, clock uint64, id crdt.MachineID) (Record, error) {
	m, ok := l.Snapshot().ByID(id)
	if !ok {
		return Record{}, api.Errorf(api.NotFound, "restore machine %s: no such machine", id)
	}
	if IDOf(publicOf(root)) != l.rootAfter(l.Snapshot().judge.limit) {
		return Record{}, api.Errorf(api.Unauthorized, "restore machine %s: only a root key can restore machines", m.Name)
	}
	return l.issue(root, clock, Admit{PublicKey: m.PublicKey, Name: m.Claimed})
}

// RenameMachine gives a member a name that no other member holds.
func (l *Log) RenameMachine(key ed25519.PrivateKey, clock uint64, id crdt.MachineID, name string) (Record, error) {
	if err := CheckName(name); err != nil {
		return Record{}, err
	}
	if holder, taken := l.Snapshot().ByName(name); taken && holder.ID != id {
		return Record{}, api.Errorf(api.NameTaken, "the name %q belongs to machine %s; choose another", name, holder.ID)
	}
	return l.issue(key, clock, Rename{Machine: id, Name: name})
}

// Judged is a record with its verdict.
type Judged struct {
	Record Record
	// Stamp is the greater of the record's own and 1 + the greatest of its parents.
	Stamp uint64
	// Refused is why the record has no effect; empty if it is valid.
	Refused string
}

// Machines returns all machines that were ever admitted, removed ones included, sorted by name and
// ID. The caller must not change the slice.
func (s *Snapshot) Machines() []Machine { return s.machines }

// Records returns every record with its verdict, ordered by (stamp, ID).
func (s *Snapshot) Records() []Judged {
	order := make([]int, len(s.judge.nodes))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, s.judge.before)
	out := make([]Judged, len(order))
	for at, i := range order {
		nd := s.judge.nodes[i]
		out[at] = Judged{Record: nd.rec, Stamp: nd.stamp, Refused: s.judge.refuse(i)}
	}
	return out
}
