// Package snapshots takes the snapshots of volumes before a change set ([Taker]), and returns to them ([Restorer]).
//
// Package rollback decides which volumes get one, and computes the edits. Package volumes copies the data on each machine.
package snapshots
