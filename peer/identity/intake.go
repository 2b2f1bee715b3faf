package identity

import (
	"slices"

	"starling.dev/starling/crdt"
)

// A log keeps records without effect, and never shrinks. So a peer limits those that it takes from machines with the rank member.

// allowance is the number and the size of some records.
type allowance struct{ records, bytes int }

// memberAllowance is how much a manager takes from members for each issuer without authority. An honest member needs a few records, as
// when its old disk has lost its demotion. Keys that are not admitted share one allowance.
var memberAllowance = allowance{records: 16, bytes: 16 << 10}

// FromMember returns the records that the machine self takes from one with the rank member. They must be verified, and in the order of
// [Log.Since].
//
// It takes those of current managers, and their ancestors. Others enter only through a manager, so that all logs get the same ones.
func FromMember(l *Log, self crdt.MachineID, records []Record) (kept []Record) {
	s := l.Snapshot()
	backed := map[crdt.ID]bool{}
	for _, rec := range slices.Backward(records) {
		if backed[rec.id] || s.IsManager(rec.IssuerID()) {
			backed[rec.id] = true
			for _, parent := range rec.Parents {
				backed[parent] = true
			}
		}
	}

	in := intake{log: l, taken: map[crdt.ID]bool{}}
	for _, rec := range records {
		if !l.Has(rec.id) && (backed[rec.id] || (s.IsManager(self) && in.take(rec))) {
			kept = append(kept, rec)
		}
	}
	return kept
}

// intake counts the records without authority against their allowances.
type intake struct {
	log   *Log
	used  map[crdt.MachineID]allowance // by account; nil until it is needed
	taken map[crdt.ID]bool
	left  bool // a member's removal of itself was taken
}

// take reports whether a record fits its allowance, and counts it. One that would wait for its parents is refused, since it would not
// be counted later. A member can always leave.
func (in *intake) take(rec Record) bool {
	if slices.ContainsFunc(rec.Parents, func(p crdt.ID) bool { return !in.log.Has(p) && !in.taken[p] }) {
		return false
	}
	if !in.left && in.leaves(rec) {
		in.left = true
		return true
	}

	if in.used == nil {
		in.used = map[crdt.MachineID]allowance{}
		for i, nd := range in.log.nodes {
			if !byManager(in.log.Snapshot().judge, i, nd) {
				in.used[in.account(nd.rec)] = in.with(nd.rec)
			}
		}
	}

	after := in.with(rec)
	if after.records > memberAllowance.records || after.bytes > memberAllowance.bytes {
		return false
	}
	in.used[in.account(rec)], in.taken[rec.id] = after, true
	return true
}

// leaves reports whether a record validly removes its issuer, which still belongs to the cluster.
func (in *intake) leaves(rec Record) bool {
	s := in.log.Snapshot()
	r, removes := rec.Body.(Remove)
	m, known := s.ByID(rec.IssuerID())
	if _, attachable := in.log.missingParent(rec); !removes || !known || m.Removed || r.Machine != m.ID || !attachable {
		return false
	}
	return s.judge.preview(in.log.place(rec)) == ""
}

// account returns the issuer of a record, or zero if it was never admitted.
func (in *intake) account(rec Record) crdt.MachineID {
	m, _ := in.log.Snapshot().ByID(rec.IssuerID())
	return m.ID
}

// with returns the use of a record's account, including that record.
func (in *intake) with(rec Record) allowance {
	used := in.used[in.account(rec)]
	return allowance{used.records + 1, used.bytes + len(rec.raw)}
}
