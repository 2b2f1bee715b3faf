package linux

import (
	"context"
	"net"
	"net/netip"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// Ping reports whether an address answers an echo request before the context ends.
func Ping(ctx context.Context, to netip.Addr) bool {
	network := "ip6:ipv6-icmp"
	var request, reply icmp.Type = ipv6.ICMPTypeEchoRequest, ipv6.ICMPTypeEchoReply
	if to = to.Unmap(); to.Is4() {
		network, request, reply = "ip4:icmp", ipv4.ICMPTypeEcho, ipv4.ICMPTypeEchoReply
	}

	conn, err := net.DialIP(network, nil, &net.IPAddr{IP: to.AsSlice(), Zone: to.Zone()})
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	raw, _ := (&icmp.Message{Type: request, Body: &icmp.Echo{}}).Marshal(nil) // that fails only for an unknown type
	_, err = conn.Write(raw)
	for buf := make([]byte, minimumMTU); err == nil; {
		var size int
		size, _, err = conn.ReadFrom(buf) // unlike Read, it strips the header of IPv4
		if m, invalid := icmp.ParseMessage(reply.Protocol(), buf[:size]); invalid == nil && m.Type == reply {
			return true
		}
	}
	return false
}
