// Package podnet connects pods to the machine's network, with a NAT64 for those that ask for it, and routes to the pods of other machines.
//
// The part in tunnels*.go turns the machine's WireGuard device on and off, gives it the transport's paths to other machines, and
// reports its state.
package podnet
