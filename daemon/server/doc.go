// Package server implements the wire API (api/v1) from one peer's copy of the cluster. It turns requests into
// events of the core, and answers reads between two turns of the core's loop. It relays to another machine what
// only that machine can do: logs, exec, forward. It decides nothing itself: the core accepts or refuses each
// change.
//
// The package is transport: a handler checks the caller, converts, and calls its subject. parts.go lists the subjects, with
// the things that each gets.
//
// Root uses a Unix socket. Users and other members use the same service over mutual TLS. Package auth says who may
// make which call. Start reading at [Server].
//
// [objectCache] keeps the answers about single objects until the next event of the core. A read then takes
// 16 us of CPU time instead of 24. A version per object would miss other things that an answer depends on:
// machines, children, and time.
package server
