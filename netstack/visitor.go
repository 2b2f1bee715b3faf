package netstack

import "net/netip"

// A machine that forwards a client from outside to a pod of another machine must replace the client's address, so that the answers
// come back. Programs trust the cluster's addresses and other private ones, so the pod must see neither.

// VisitorAddress returns the source of the connections that the machine with a /96 forwards in that way. It is routed like the
// machine's pods. The pod's machine replaces the cluster's prefix in it with [VisitorPrefix].
func VisitorAddress(own netip.Prefix) netip.Addr { return offset(own, 2) }

// VisitorPrefix holds the addresses under which pods see translated clients from outside (RFC 8215).
var VisitorPrefix = netip.MustParsePrefix("64:ff9b:1::/48")

// VisitorIPv4 replaces [SelfIPv4] as the source of relayed connections that come from outside.
var VisitorIPv4 = netip.MustParseAddr("192.0.0.5")
