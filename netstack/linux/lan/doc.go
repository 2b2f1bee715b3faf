// Package lan builds a bridged LAN of machines on one computer, for `peer lab` and for tests. Each
// machine has its own network namespace. So does the bridge, which leaves the computer's own
// network untouched.
//
// The package keeps no state in memory or on disk. All objects carry the lab's name, and each
// operation starts from the kernel's state. So every operation can be repeated, also by another
// process, and [LAN.Remove] removes a lab whose creator was killed.
//
// Partitions and packet loss are rules in the machines' own namespaces. They match the sender's MAC
// address at the ingress of eth0, so they also affect packets that a machine forwards for its pods.
// Across routers, they match a number that the bridge writes into each packet.
//
// With [Config.Places], the first bridge is an internet, and each place has a bridge that an uplink
// connects to it. Rented machines are plugged into that bridge. A home or cloud has a router there,
// in a namespace of its own, and another bridge behind it. Places have IPv4 only.
package lan
