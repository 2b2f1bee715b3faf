// Package netutil has helpers for connections, and for the errors and pauses of network calls.
//
// The part in lobby*.go bounds how many connections or requests strangers can hold open.
//
// A lobby has a fixed number of places. It never refuses a new guest, because then the first guests could keep
// all others out. If no place is free, it evicts a guest instead: one of the source that has most guests, and
// among these one that has been silent for long. So a single host can only take the places that no other host
// needs. If a source names the visitors behind it, the same rule applies among those. Start reading at [Lobby].
package netutil
