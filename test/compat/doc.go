// Package compat tests the two promises of a release: programs that were written against it keep working, and its
// stored data opens.
//
// Each directory in testdata that is named after a commit holds the surface of that release, one fact a line, and the
// machines' data that the release wrote. Never change these files. scripts/freeze adds a release.
//
//   - The Go examples of the latest release, which [Checkout] takes from the history, compile against today's packages.
//   - Fields, defaults, the codes of errors and findings, and the wire API are tested here, and commands in
//     cmd/peer/internal/cli, with [Hold]. A fact that changes on purpose gets a line in testdata/withdrawn.txt.
//   - Package e2e boots the stored machines, which also shows JSON keys and metric names, and upgrades a lab from the
//     program that [Build] makes.
//   - A lab can't run DRBD, so package sim writes and opens the samples of synchronous volumes, sync-*.json.
//   - Release d3bf48a has format 1. Package daemon/migrate migrates its two frozen machines.
package compat
