// Package daemon runs a peer. [Open] opens the data directory and builds the parts: store, core, gossip,
// network, containers and API. [Daemon.Run] runs them as tasks of one group until the context ends.
//
// The package only connects the parts. Start reading at daemon.go, tasks.go and run.go. Package network, below this one, applies
// the core's state to the machine's network. The packages below it hold the other parts of a machine.
//
// At its first start, a peer chooses the system's containerd if a program listens at its socket, and its own
// otherwise. It keeps that choice, because its containers and images are there.
//
// The part in serve*.go serves the API at the peer's sockets, and tells the service manager that the peer is ready and alive.
package daemon
