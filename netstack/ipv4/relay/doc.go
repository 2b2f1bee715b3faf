// Package relay lets IPv6 clients reach a program that listens on 0.0.0.0 only, and IPv4 clients reach services.
//
// An eBPF program on the pod's links looks at the first packet of each connection, and at each datagram.
// If the port has a listener for IPv4
// and none for IPv6, it hands the connection to the relay, which copies the data. All other connections stay in the
// kernel, a closed port stays closed, and a listener on 127.0.0.1 stays private.
//
// The peer calls [Steer] for each pod. [Serve] runs in the keeper of its containers' logs, which outlives the peer.
// [Forward] and [OpenUDP] copy data in the same way for a single port.
package relay
