// Package replica holds this peer's copy of the replicated state, and keeps it the same on all peers.
//
// A peer writes one log of signed changes per boot (journal.go). From these logs every peer folds the same
// state. New entries spread through push trees (tree.go). What gets lost is found by comparing heads
// (replicate.go, compare.go). Entries without effect are compacted, and objects that have ended are
// collected (compact.go, collect.go).
//
// [Replica] does no I/O: it reads the disk through its [Config], and adds its effects to the turn. Start
// with [Replica.Receive] and [Replica.Write].
package replica
