// Package host defines the interfaces through which steps act on their machine: containers,
// network, volumes, leases and custom loops.
//
// Start with [Host]. Packages oci, netstack/linux, volumes, acme and daemon implement the
// interfaces on a real machine, and package sim in virtual time.
package host
