// Package podnet connects pods to the machine's network, with a NAT64 for those that ask for it, and routes to the pods of other machines.
//
// [TunnelSwitch] turns the machine's WireGuard device on and off, [TunnelPaths] gives it the transport's paths to other machines, and
// [TunnelReporter] reports its state.
package podnet
