package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
)

// Port is a port of the machine that others must reach.
type Port struct {
	Protocol string // tcp | udp
	Number   uint16
	Last     uint16     // makes it a range, for [CheckPublished]
	Address  netip.Addr // the machine's address that they use; if it is unknown, the family is enough
	// From is the address of a machine that connects. Without it, a rule that accepts any one address will do.
	From netip.Addr
	// Site is true for a port of sites, which visitors and pods use.
	Site bool
	// Pods is set for a published port, and may be for a port of sites. It is the prefix of the pods on other machines to
	// which the port leads.
	Pods netip.Prefix
	// Readers is set for the port of metrics, and says who connects to it.
	Readers Readers
	// Sync stands for all ports of synchronous volumes, in the tunnel. The other fields are ignored then.
	Sync bool
	// Guarded stands for all host ports that obey the firewall, after it has accepted them. The other fields are ignored then.
	Guarded bool
}

// Readers are the clients of a port of metrics.
type Readers uint8

// The kinds of readers. Pods connect from this machine and from others.
const (
	Outside Readers = iota + 1
	Pods
)

// need is a kind of packet that the machine must receive, send or forward.
type need struct {
	packet
	what string // names the packets in a finding
	opening
}

// opening is a rule that accepts a need's packets, in no firewall's language. Zero fields match everything.
type opening struct {
	forward, output bool   // the hook; neither is set for input
	inName, outName string // of links; a trailing '+' matches any suffix
	protocolName    string // tcp | udp | ipv6-icmp
	number          uint16 // destination port
	last            uint16 // makes it a range
	to              netip.Prefix
	established     bool
}

// anyPod matches the links of all pods, and somePod is one of them.
const anyPod = netstack.PodLinkPrefix + "+"

var somePod = Link{Name: netstack.PodLinkPrefix + "000000000000"}

// needs returns the packets that the machine must forward, receive and send. Other machines reach it by the first link.
func needs(links []Link, ports []Port) []need {
	list := forwarded(links)
	for _, p := range ports {
		list = append(list, p.needs(links)...)
	}

	neighbours := incoming(links[0], unix.NFPROTO_IPV6, "ipv6-icmp", 0, "neighbour discovery of IPv6")
	neighbours.icmp = 135 // neighbour solicitation
	list = append(list, neighbours, neighbours.sent())

	for _, family := range []byte{unix.NFPROTO_IPV6, unix.NFPROTO_IPV4} {
		list = append(list, toPods(somePod, family, opening{outName: anyPod}))
	}

	for _, protocol := range []string{"udp", "tcp"} {
		what := fmt.Sprintf("DNS queries of pods (%s port 53)", strings.ToUpper(protocol))
		queries := incoming(somePod, unix.NFPROTO_IPV6, protocol, 53, what)
		queries.inName = anyPod
		list = append(list, queries, queries.answer())
	}
	return list
}

// forwarded returns the traffic between the other links and those of pods or of the NAT64.
func forwarded(links []Link) (list []need) {
	add := func(in, out Link, family byte, redirected bool, o opening) {
		o.forward = true
		p := packet{hook: nftables.ChainHookForward, in: in, out: out, family: family, redirected: redirected, isPodTraffic: true}
		list = append(list, need{p, "traffic that this machine forwards for its pods", o})
	}
	translator := Link{Name: netstack.TranslatorLink}
	for _, link := range links {
		for _, family := range []byte{unix.NFPROTO_IPV6, unix.NFPROTO_IPV4} {
			add(somePod, link, family, false, opening{inName: anyPod})
			add(link, somePod, family, family == unix.NFPROTO_IPV4, opening{outName: anyPod}) // IPv4 arrives by host ports only
			add(translator, link, family, family == unix.NFPROTO_IPV6, opening{inName: translator.Name})
		}
		add(link, translator, unix.NFPROTO_IPV4, true, opening{outName: translator.Name})
	}
	add(somePod, somePod, unix.NFPROTO_IPV6, false, opening{inName: anyPod})
	add(somePod, translator, unix.NFPROTO_IPV6, false, opening{inName: anyPod})
	return list
}

// needs returns the packets that reach the port.
func (p Port) needs(links []Link) (list []need) {
	name := fmt.Sprintf("%s port %d", strings.ToUpper(p.Protocol), p.Number)
	family := p.family()
	if p.Pods.IsValid() {
		for _, link := range links {
			list = append(list, toPods(link, unix.NFPROTO_IPV6, opening{to: p.Pods}))
		}
	}

	switch {
	case p.Guarded:
		list = copies()
	case p.Sync:
		n := incoming(Link{Name: netstack.TunnelLink}, unix.NFPROTO_IPV6, "tcp", netstack.FirstSyncPort, "the traffic of synchronous volumes")
		n.inName, n.last = netstack.TunnelLink, netstack.FirstSyncPort+netstack.SyncPorts-1
		list = append(list, n, n.answer(), n.sent())
	case p.Readers != 0:
		n := incoming(links[0], family, p.Protocol, p.Number, "requests for metrics at "+name)
		n.source = single(p.From)
		list = append(list, n, n.answer())
		if p.Readers == Pods {
			list = append(list, incoming(somePod, family, p.Protocol, p.Number, n.what))
		}
	case p.Site:
		visitors := incoming(links[0], family, p.Protocol, p.Number, "requests to sites at "+name)
		pods := incoming(somePod, family, p.Protocol, p.Number, "pods' requests to sites at "+name)
		list = append(list, visitors, pods, visitors.answer())
	case p.Pods.IsValid():
		const what = "traffic between published ports and pods of other machines"
		for _, link := range links {
			on := packet{hook: nftables.ChainHookForward, in: links[0], out: link, family: unix.NFPROTO_IPV6, redirected: true}
			on.protocol, on.destination, on.isPodTraffic = protocols[p.Protocol], p.Pods, true
			back := on
			back.in, back.out, back.source, back.destination, back.isReply = on.out, on.in, p.Pods, netip.Prefix{}, true
			copied := on
			copied.in = loopback
			list = append(list, need{on, what, opening{forward: true, to: p.Pods}}, need{copied, what, opening{forward: true, to: p.Pods}},
				need{back, what, opening{forward: true, established: true}})
		}
	default:
		n := incoming(links[0], family, p.Protocol, p.Number, "packets from other machines to "+name)
		n.source, n.destination = single(p.From), single(p.Address)
		if p.Protocol == "udp" {
			n.fromPort = p.Number // gossip and WireGuard send from their own ports
		}
		out := n.sent() // the other machines are assumed to use the same port
		out.what = "packets to " + name + " of other machines"
		list = append(list, n, n.answer(), out)
	}
	return list
}

func (p Port) family() byte {
	if p.Address.Is4() {
		return unix.NFPROTO_IPV4
	}
	return unix.NFPROTO_IPV6
}

var protocols = map[string]byte{"tcp": unix.IPPROTO_TCP, "udp": unix.IPPROTO_UDP, "ipv6-icmp": unix.IPPROTO_ICMPV6}

// clientPort is a typical source port.
const clientPort = 50000

func incoming(link Link, family byte, protocol string, port uint16, what string) need {
	p := packet{hook: nftables.ChainHookInput, in: link, family: family, protocol: protocols[protocol], port: port, fromPort: clientPort}
	return need{p, what, opening{protocolName: protocol, number: port}}
}

// sent returns the need to send the same packets that n receives.
func (n need) sent() need {
	n.hook, n.output = nftables.ChainHookOutput, true
	n.in, n.out = Link{}, n.in
	n.inName, n.outName = "", n.inName
	n.source, n.destination = n.destination, n.source
	return n
}

// answer returns the need to answer the packets that n receives.
func (n need) answer() need {
	p := n.sent().packet
	p.port, p.fromPort, p.isReply = n.fromPort, n.port, true
	return need{p, "this machine's answers", opening{output: true, established: true}}
}

// isForOwnPods reports whether the packets are among those of [forwarded]. Those of published ports have a destination, or answer them.
func (n need) isForOwnPods() bool {
	return n.forward && !n.opening.to.IsValid() && !n.established && n.in != loopback
}

// isLookup reports whether the packets are the DNS queries that pods send by UDP.
func (n need) isLookup() bool {
	return n.in == somePod && n.protocolName == "udp" && n.number == 53
}

// isVisit reports whether the packets are requests that arrive on the first uplink for one of the ports of sites.
func (n need) isVisit(uplink Link, ports []Port) bool {
	isSite := func(p Port) bool { return p.Site && p.Number == n.number }
	return n.hook == nftables.ChainHookInput && n.in == uplink && slices.ContainsFunc(ports, isSite)
}

// toPods returns the connections that the machine opens to pods: for probes, for sites, and for host ports at localhost.
func toPods(link Link, family byte, o opening) need {
	o.output = true
	p := packet{hook: nftables.ChainHookOutput, out: link, family: family, protocol: unix.IPPROTO_TCP, destination: o.to, isPodTraffic: true}
	return need{p, "this machine's connections to pods", o}
}

// single returns the prefix of one address, or the zero prefix if the address is unknown.
func single(a netip.Addr) netip.Prefix {
	if a.IsUnspecified() {
		return netip.Prefix{}
	}
	return netip.PrefixFrom(a, a.BitLen())
}
