// Package clat connects pods that have only IPv6 to the IPv4 internet. It does so on the pod's own
// machine; nothing of it is visible outside.
//
// A program in a pod that uses a literal IPv4 address finds the address 192.0.0.2 (RFC 7335) and a
// default route on a TUN link in the pod. The pod's customer-side translator (CLAT, RFC 6877)
// translates its packets to IPv6. The machine's NAT64 then translates them to IPv4, with a source
// from a range that only this machine knows. A program that uses IPv6 reaches an IPv4 host by an
// address in the NAT64 prefix, which DNS64 returned. Its packets reach the NAT64 directly, through
// the machine's own TUN link, to which the prefix is routed. At the end the kernel masquerades the
// range and takes care of ports, timeouts and helpers.
//
//	pod:      192.0.0.2 -> 198.51.100.1           TUN "clat"
//	CLAT:     64:ff9b:1:1::<c> -> 64:ff9b:1::198.51.100.1
//	NAT64:    <c> -> 198.51.100.1                 TUN of the machine, from the upper half
//	                                              of its IPv4 range
//	pod:      fd..:pod -> 64:ff9b:1::198.51.100.1 the pod's eth0, routed to the same TUN
//	NAT64:    <n> -> 198.51.100.1                 from the lower half
//	kernel:   masquerade
//
// Package xlat does both translations. A pod needs two addresses in the machine's range, one per
// way, because an answer must return the way its request came. It also has a CLAT address that
// exists only between the two translators.
//
// The links use segmentation offload. The kernel passes superpackets of up to 64 KiB, which are
// translated whole: only their headers change. This is why the package reads the TUN itself. A
// driver that splits superpackets and joins them again takes several times as long, and megabytes
// per pod.
//
// Most packets never get here: package fastpath translates them inside the kernel, with the same
// result, if the kernel supports it (fast.go).
//
// Links outlive the process, so a restarted peer finds the pods' addresses and routes in place.
// While no process runs, packets on the TUN links are lost, as on an unplugged cable. The fast path
// continues.
//
// Start reading at device.go (the task), then path.go (the way of a packet), reassembly.go, tun.go,
// virtio.go, kernel.go and fast.go.
package clat
