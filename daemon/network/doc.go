// Package network applies the state of the cluster to the network of one machine: which names there are, where
// connections to services, host ports and sites lead, which policies hold, and which addresses of load balancers
// this machine answers for.
//
// The core doesn't know the package. A [Follower] waits for the core's next turn and then takes a step: it reads
// the objects that have changed, computes what this machine should do, and updates what differs. A step can be
// repeated at any time.
//
// The state may be late. Steps that connect or stop pods therefore call the follower first: [Follower.Guard] and
// [Follower.AdmitPorts] before a pod is connected, [Follower.Drain] and [Requests.Await] before it is stopped.
//
// Start reading at follower.go, then directory.go. Each of the other files holds one concern, such as host ports.
package network
