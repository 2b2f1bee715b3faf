// Package crdt is the algebra of Starling's replicated state: clock, change, batch, actor log,
// heads, fold and history. It is pure: it has no I/O, no clock of its own and no goroutines, and no
// result depends on the order of a map.
//
// A [Change] is a set of operations of one author on one object. An actor, which is one log of one
// peer's store, appends changes in [Batch]es. Its entries have contiguous sequence numbers, each is
// chained to the one before by hash, and each batch has one signature. The bytes of a batch are
// stored, relayed and verified as they were signed, except that stubs may replace compacted changes.
// A [Log] judges batches and tracks the heads. It never decodes a change.
//
// A [State] folds changes into [Object]s. The result depends only on the set of changes, never on
// their order, grouping or repetition. Its laws:
//
//   - A change is later than everything that it builds on: its stamp is the greater of its HLC and
//     1 + the greatest stamp of its parents. It waits until its parents have arrived.
//   - Each field of spec and lifecycle holds its last write by (stamp, ID). A removal is a write.
//   - A result only has an effect if the machine that it names as the executor signed it.
//   - Each step's register is the maximum of its results ([Register]). The winner's permission is
//     checked afterwards: if it is refused, the register is absent.
//   - A machine with the rank member writes only results, each into a register of its own ([MemberRegister]).
//   - A change of a field has no effect if its author does not own the field. It is shown as refused.
//   - The ID of the creating change names an incarnation. Of several live ones, the one with the
//     lowest (stamp, ID) holds the name. The others are shown.
//   - A deletion ends an incarnation. People's edits of the spec that no deletion knew of continue
//     in a new incarnation, which has the spec as those edits saw it, and no results. Its ID
//     derives from the deleted one, so that all such edits meet in one object.
//   - A revision's number is 1 + the greatest among its parents, refused ones included.
//   - An entry that its machine declared compacted has no effect at any replica, and only its ID
//     need be kept ([Compacted]).
//
// # Growth
//
//   - The log grows with every write. For each result that lost, and for everything that loops
//     wrote about a collected object, 34 bytes remain on disk and about 2 bytes in memory.
//   - Heads and births grow with the boots of machines that wrote, by about 500 bytes of memory
//     each. [Sums] compare them by bucket, so that the cost of a comparison depends on the difference.
//   - Compaction is stated by [Segment], so that no statement covers more than 16,384 entries.
//   - Changes that wait forever grow with removed machines. When waiting changes fill half of the
//     room, they are parked ([State.Park]) and take 24 bytes each.
//   - An object grows with the edits of its spec, each by about 260 bytes on disk. In memory there are
//     only the histories of the objects in use, up to 16,384 changes. An object keeps the last result
//     of each step, and 32 refusals.
//
// Reading order: types.go, codec.go, log.go, state.go (what happens to a change), judge.go
// (permissions), fold.go (the DAG and deletion), register.go, slot.go (names), then object.go and
// revs.go for readers.
package crdt
