// Package facts collects what one machine knows about its containers, volumes, sites and network, and has the rules judge it.
//
// Each subject has a collector. [Collectors.Checks] lists the checks with their intervals. [Doctor] and [Examine] look at the machine
// itself, with and without a running peer.
package facts
