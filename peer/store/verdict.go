package store

import (
	"fmt"

	"starling.dev/starling/crdt"
)

// Verdict is the result of comparing the database with the high-water file.
type Verdict struct {
	State VerdictState
	// HaveCommit and WantCommit are the numbers of the last commit in the database and in
	// the file.
	HaveCommit, WantCommit uint64
	// Have and Want are the peer's own actor and head in the database and in the file.
	Have, Want crdt.HighWater
}

// VerdictState says whether the database has lost commits.
type VerdictState int

// The possible states.
const (
	// Clean means that the database has all acknowledged commits, with the exception in the package documentation.
	Clean VerdictState = iota
	// LostTail means that the database lost the acknowledged commits
	// HaveCommit+1..WantCommit. The peer must not continue as the same actor, and fetches
	// its own entries from its peers.
	LostTail
	// Unknown means that the file is missing or unreadable, so commits may be lost. Treat
	// it like LostTail.
	Unknown
)

// String returns the verdict as text.
func (v Verdict) String() string {
	switch v.State {
	case Clean:
		return fmt.Sprintf("clean: has commit %d", v.HaveCommit)
	case LostTail:
		return fmt.Sprintf("lost its tail: has commit %d with own head %s/%d, acknowledged commit %d with own head %s/%d",
			v.HaveCommit, v.Have.Actor, v.Have.Head.Seq, v.WantCommit, v.Want.Actor, v.Want.Head.Seq)
	default:
		return fmt.Sprintf("unknown: has commit %d, the high-water file is missing or damaged", v.HaveCommit)
	}
}

// judge compares the mark of the database with that of the file. The database may be ahead,
// if a crash came before the last commits reached the file.
func judge(have, want mark, missing bool) Verdict {
	v := Verdict{
		HaveCommit: have.commit, WantCommit: want.commit,
		Have: have.own, Want: want.own,
	}
	switch {
	case have.commit < want.commit:
		v.State = LostTail
	case missing && have.commit > 0:
		v.State = Unknown
	}
	return v
}
