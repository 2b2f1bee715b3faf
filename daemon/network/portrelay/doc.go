// Package portrelay connects ports between the machine's network and that of its pods, where the kernel can't.
//
// A pod in the machine's network still has an address and an empty namespace. There the peer opens each port on which the pod's own
// processes listen in the machine (hostnetwork.go). In the other direction, it opens the pods' ports at 127.0.0.1 (loopback.go).
//
// Start reading at [Relays.Run]. docs/adr/0400-port-relays.md has the reasons.
package portrelay
