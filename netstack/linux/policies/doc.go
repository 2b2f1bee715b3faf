// Package policies enforces a plan of package netstack/policy with a machine's nftables.
//
// It uses one table of its own, "inet starling-policy", which exists only while there is something
// to enforce:
//
//	set peer        protocol . port: where the peers of machines listen
//	sets machines4, machines6       the machines' addresses
//	set closed4     address . protocol . port: host ports that IPv4 may not use
//	map pods        a local pod's address : jump to its namespace's chain
//	set self        address . address: traffic of a pod to itself through a service
//	sets from/N/A, to/N/A, ports/N/A      one of each for the Allow A of namespace N
//	chain input     refuses packets from pods to the peer of this machine
//	chain forward   accepts open connections; refuses packets from pods to other
//	                peers; then the chains of both ends decide
//	chain ns/N      one rule per Allow that returns; the rest is refused
//	chain refused   records the connections of pods that are about to be refused
//	sets refused/once, refused/again      source . destination . protocol . port: these connections
//	chains postrouting, resets, and their two sets     the same, for any reset in answer to a local pod
//	chain outgoing  accepts open connections; sends the packets of a limited pod to its chain
//	chain pod/LINK  tries chain inside, the pod's name servers, and its Allows; then chain limited
//	chain inside    accepts packets to pods, services and the machine's DNS server
//	chain outside/N/A      accepts what the Allow A of namespace N permits outside
//	chain limited   records a connection in the sets limited4/… or limited6/…, and refuses it
//	chain fences    accepts open connections; tries the chain of a pod's fork; sends the rest from set fenced-links to chain fenced
//	chain fence/N   accepts queries to the machine's DNS server, and tries the fork's chains outside/N/fence.…
//	chain fenced    like chain limited, with the sets fenced4/… and fenced6/…
//	chain borders   accepts open connections, machines, published ports, and each admission; then chain borders/closed
//	sets borders/pods, borders/exempt, borders/published      all pods, those of exempt projects, and local published ports
//	sets borders/from/G, borders/to/G, borders/ports/G        one of each for the group G
//	chains borders/closed, borders/exempt      record a connection in the sets closed/… or exempt/…; one refuses it, one accepts it
//	chain metadata  accepts open connections; sends the packets of pods to chain metadata/ranges
//	chain metadata/ranges      accepts those of the sets metadata/links and metadata/nat64; sends closed ranges to metadata/refused
//
// Chains outgoing and metadata know a pod by its link. A packet that the NAT64 has translated, in the kernel or behind the TUN
// link, arrives on the NAT64's link instead, and is known by its IPv4 source.
//
// Pods don't use IPv4 among themselves. IPv4 packets from outside, to a host port or through the
// NAT64, are checked before the NAT64 translates them, because most of them bypass the chains for
// IPv6.
//
// A plan is written in one transaction, so that there is no moment without rules. If only its borders or its
// metadata part have changed, as at the start of a pod, only the differences are written; otherwise the whole
// table is. A plan applies to new connections; open connections continue until they end.
package policies
