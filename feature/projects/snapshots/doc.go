// Package snapshots takes the snapshots of volumes on their machines ([Taker]), and plans the return to them ([Restorer]).
//
// Package rollback decides which volumes get one, and computes the edits. Package volumes copies the data on each machine.
// The server's package changes writes the change sets.
package snapshots
