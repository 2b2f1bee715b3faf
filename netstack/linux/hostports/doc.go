// Package hostports forwards ports of a machine to its pods, and ports of load balancers' IPv4
// addresses to the machine's NAT64.
//
// Its main table is "inet starling-ports". The table exists only while a pod of the
// machine has a host port, or a service has such an address:
//
//	map at4     address . protocol . port : the NAT64's address for it . port
//	map to4     protocol . port : an IPv4 address of the pod . port
//	map to6     protocol . port : the pod's IPv6 address . port
//	set balancers   the IPv4 addresses of load balancers
//	set self    address . address    each pod, as source and as destination
//	set remote  published pods of other machines
//	set visited address . protocol . port: where these pods see visitors as such
//	set guarded protocol . port: the host ports that obey the machine's firewalls
//	chain prerouting, output     dnat of packets to the machine's addresses
//	chain postrouting            a pod that connects to itself is answered by the machine
//	chain input                  refuses other ports of load balancers' addresses
//
// Two more tables of that name, of the families ip and ip6, lead the guarded ports through the firewalls; see gate.go.
//
// Host ports don't apply to addresses of the cluster (the machine's own and those of services). At the
// loopback addresses this process itself serves them.
//
// The table is written as a whole, in one transaction, and only if it differs from the kernel's.
// UDP flows that began before then follow the change.
// [Table.Listeners] returns the ports that other programs use.
package hostports
