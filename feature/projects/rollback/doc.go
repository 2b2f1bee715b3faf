// Package rollback computes the edits that undo changes, and decides which volumes get a snapshot before one. It does no I/O.
//
// [OfObject] and [OfSet] undo specs. Package snapshots takes the snapshots, and restores them. [Credentials] keeps an
// earlier spec from bringing back a credential in clear text.
//
// [NewPlan] chooses the volumes. A mark is the edit that records the snapshot of one in the change set. A change set with marks is a
// [Point] to which the cluster can return. [Find] finds one, and [WithData] returns the edits that undo it. Package kinds/volume says how
// the cluster carries them out.
package rollback
