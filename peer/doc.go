// Package peer implements the core of a peer, which replicates the cluster's state and runs the
// lifecycles of its objects. The core is a deterministic state machine without I/O.
//
// [Core.Step] takes an event (a message, a timer, a request, a step's result, a change of
// membership) and the time. [Core.Ready] returns the effects: first what to make durable, and then
// what to send, start, stop and answer. [Core.Advance] confirms that they were carried out. The
// core starts no goroutine and reads no clock, random source or environment. Map order never
// affects the result.
//
// Start with [Core.Step]. The core's parts have their own packages: replica is this peer's copy of the
// replicated state, engine runs the lifecycles, voters is this peer's part in the quorum, and registry
// composes the lifecycles of all kinds. They share the state in package turn. This package itself handles
// people's requests (writes.go). [Driver] drives a core with a real disk and transport. Package sim drives many in
// virtual time.
package peer
