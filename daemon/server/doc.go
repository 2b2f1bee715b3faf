// Package server implements the wire API (api/v1) from one peer's copy of the cluster. It turns requests into
// events of the core, and answers reads between two turns of the core's loop. It relays to another machine what
// only that machine can do: logs, exec, forward. It decides nothing itself: the core accepts or refuses each
// change.
//
// The package is transport: a handler checks the caller, converts, and calls its subject. parts.go lists the subjects, with
// the things that each gets. [Gather], [Survey] and the other functions that take a Server were released in that form.
//
// Root uses a Unix socket. Users and other members use the same service over mutual TLS. Package auth says who may
// make which call. Start reading at [Server].
//
// Answers about single objects are cached until the next event of the core. A read then takes
// 16 us of CPU time instead of 24. A version per object would miss other things that an answer depends on:
// machines, children, and time.
//
// The part in cache*.go keeps answers that are asked for often: [objectCache] those about single objects, and [slowCache] one that
// takes long.
//
// untrusted.go limits the answers of machines with the rank member, which may be stolen.
package server
