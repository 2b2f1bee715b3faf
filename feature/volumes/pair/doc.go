// Package pair decides which disk of a synchronous volume may be DRBD's primary, and when it may write alone (docs/adr/0414).
//
// The home's disk and its partner form a pair. The log and the lease say which machine should be the home. A [Register] at the voters
// says which disks may: only a proven one, which has every acknowledged write. A disk is proven if the register counts it as in sync,
// it is up to date, it still flushes, and its attachment has lasted since it joined. An attachment ends with a crash or an I/O error.
// An orderly end seals the disk, and the attachment then continues at the next start.
//
// The home drives its partner by requests. The package does its I/O through the fields of [Node], so the simulation runs it unchanged.
//
// Start with [Node.Hold], then read sync.go, serve.go and watch.go.
package pair
