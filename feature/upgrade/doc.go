// Package upgrade replaces the program of a running cluster, one machine after the other.
//
// A person requests an upgrade in the fields lifecycle.upgrade of every machine (cluster.go). No machine directs
// the others: each one sees in the cluster's state when its turn has come (machine.go). It then fetches and verifies
// the release (releases.go, upgrader.go).
//
// The old program decides whether the new one works. It stops its peer, runs the new one as a child process, and
// compares the machine's health with that from before (probation.go, health.go). Only then does it replace the program's
// file. So a crash or a power cut during the probation leads back to the old program.
package upgrade
