// Package pairtest is a model of DRBD 8.4 with protocol C, for the simulation. It reads no clock, and never blocks.
//
// Like the real one, it acknowledges writes that only one disk has: after either disk's error, after a graceful disconnect, at an fsync,
// which does not wait for the copy's flush, and when a rebooted copy reconnects to a frozen primary. The transcripts in testdata come
// from the real one, and a test compares the model with them.
//
// Start with [Image], then read link.go and write.go.
package pairtest
