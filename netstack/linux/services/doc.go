// Package services distributes connections to services over their pods with a machine's nftables.
// It implements the forwards of package netstack/service.
//
// It uses one table of its own, "ip6 starling-services":
//
//	set any-2         address . protocol . port              one element per port
//	set client-2      the same, for services with affinity
//	map endpoints-0   address . protocol . port : pod's address . port
//	map endpoints-1   …                                      one map per endpoint's number
//	set hairpin       address . address                      one element per local pod
//	chain prerouting, output    if the packet is for a service,
//	chain classes               find the set that contains it, and go to the set's chain
//	chain any-2                 draw a number below 2, and go to the number's chain
//	chain client-2              the same, with a hash of the client's address
//	chain number-0, number-1    look up the endpoint, dnat
//	chain input                 refuse packets to services without pods
//	chain postrouting           a pod that connects to itself is answered by the machine; visitors get their addresses
//
// A change of a service only adds and removes elements of maps. Its cost depends on the number of
// its endpoints, not on the number of services ([Table.Update]). A chain per service with a verdict
// in a map would be simpler. But when a verdict is added, the kernel walks all verdicts of all maps
// and the chains behind them. Only a new number of endpoints adds rules, and then the unused
// ones are removed if there are many.
//
// [Table.Sync] compares the whole table with the kernel and writes only what differs. So it adopts
// what an earlier run left, and repairs what others have changed.
//
// The kernel remembers the pod of each connection, so changes affect only new connections.
// [Table.Forget] deletes the connections to a pod that is gone.
//
// Start reading at table.go, then edit.go and exprs.go.
package services
