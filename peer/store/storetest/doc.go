// Package storetest tests what a disk promises to the core. Every disk passes these tests:
// the real one in package store, and the simulated one in package sim/disk. Start reading at
// [Run].
package storetest
