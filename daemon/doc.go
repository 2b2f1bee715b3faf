// Package daemon runs a peer. [Open] opens the data directory and builds the parts: store, core, gossip,
// network, containers and API. [Daemon.Run] runs them as tasks of one group until the context ends.
//
// The package connects the parts, and serves the API at the peer's sockets. Start reading at daemon.go, tasks.go and run.go. The
// packages below it are the parts that belong to no subject, such as network, which applies the core's state to the machine's network.
//
// At its first start, a peer chooses the system's containerd if a program listens at its socket, and its own
// otherwise. It keeps that choice, because its containers and images are there.
package daemon
