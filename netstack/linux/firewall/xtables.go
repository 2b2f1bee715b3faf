package firewall

import (
	"encoding/binary"

	"github.com/google/nftables/expr"
	"github.com/google/nftables/xt"
	"golang.org/x/sys/unix"
)

// matchXT tests matches of iptables that have no nftables expression.
func (p packet) matchXT(m *expr.Match) answer {
	switch m.Name {
	case "limit", "hashlimit", "iprange", "set": // an ipset usually lists addresses
		return likely
	case "hl": // rules for neighbour discovery ask for its hop limit
		if p.protocol == unix.IPPROTO_ICMPV6 {
			return likely
		}
	}

	switch info := m.Info.(type) {
	case *xt.Comment:
		return yes
	case *xt.ConntrackMtinfo3:
		const alias = 1 << 13 // XT_CONNTRACK_STATE_ALIAS: the rule was written with "-m state"
		if info.MatchFlags&^alias != uint16(xt.ConntrackState) || info.InvertFlags != 0 {
			return maybe
		}
		return answerOf(info.StateMask&p.xtState() != 0)
	case *xt.Tcp:
		ports := p.matchPorts(unix.IPPROTO_TCP, info.SrcPorts, info.DstPorts, uint8(info.InvFlags))
		hasFlags := p.tcpFlags()&info.FlagsMask == info.FlagsCmp
		return min(ports, answerOf(hasFlags != (info.InvFlags&xt.TcpInvFlags != 0)))
	case *xt.Udp:
		return p.matchPorts(unix.IPPROTO_UDP, info.SrcPorts, info.DstPorts, uint8(info.InvFlags))
	case *xt.Unknown:
		if m.Name == "multiport" && m.Rev == 1 {
			return p.matchMultiport(*info)
		}
		if m.Name == "icmp6" {
			return p.matchICMP(*info)
		}
	}
	return maybe
}

// matchPorts tests the ranges of the matches "tcp" and "udp".
func (p packet) matchPorts(protocol byte, from, to [2]uint16, inverted uint8) answer {
	const notSource, notDestination = 1, 2 // XT_TCP_INV_SRCPT and XT_TCP_INV_DSTPT, and the same for UDP
	if p.protocol == 0 || (p.port == 0 && p.protocol == protocol) {
		return maybe
	}
	within := func(port uint16, in [2]uint16, not uint8) bool {
		return (in[0] <= port && port <= in[1]) != (inverted&not != 0)
	}
	return answerOf(p.protocol == protocol && within(p.fromPort, from, notSource) && within(p.port, to, notDestination))
}

// matchICMP tests the type of an ICMPv6 message.
func (p packet) matchICMP(raw []byte) answer {
	const kind, inverted = 0, 3 // offsets in struct ip6t_icmp
	if p.protocol != unix.IPPROTO_ICMPV6 || len(raw) <= inverted {
		return maybe
	}
	return answerOf((raw[kind] == p.icmp) != (raw[inverted] != 0))
}

// xtState returns the state of the packet's connection, in the bits of iptables' match "conntrack".
func (p packet) xtState() uint16 {
	const established, isNew, redirected, untracked = 1 << 1, 1 << 3, 1 << 7, 1 << 8
	if p.isUntracked {
		return untracked
	}
	state := uint16(isNew)
	if p.isReply {
		state = established
	}
	if p.redirected {
		state |= redirected
	}
	return state
}

// matchMultiport tests a list of ports and ranges, which ufw writes for profiles such as "Nginx Full".
func (p packet) matchMultiport(raw []byte) answer {
	var m struct { // struct xt_multiport_v1
		Flags, Count uint8
		Ports        [15]uint16
		BeginsRange  [15]bool
		Invert       bool
	}
	const destinationPorts = 1 // XT_MULTIPORT_DESTINATION
	if _, err := binary.Decode(raw, binary.NativeEndian, &m); err != nil || m.Flags != destinationPorts || p.port == 0 {
		return maybe
	}
	found := false
	for i, port := range m.Ports[:min(int(m.Count), len(m.Ports))] {
		inRange := i > 0 && m.BeginsRange[i-1] && m.Ports[i-1] <= p.port && p.port <= port
		found = found || port == p.port || inRange
	}
	return answerOf(found != m.Invert)
}
