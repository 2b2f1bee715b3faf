// Package machine defines the kind Machine: a computer in the cluster.
//
// [Kind] returns its loops, which report the machine's resources, check its container runtime, and
// set its routes and tunnels.
package machine
