package netstack

import (
	"fmt"
	"net/netip"
	"strings"

	"starling.dev/starling/internal/claims"
)

// TableName is the name of our one nftables table, of family inet.
const TableName = claims.Table

// Table is our nftables table. It is replaced as a whole in one transaction.
type Table struct {
	Chains []Chain
}

// Chain is a base chain with policy accept.
type Chain struct {
	Name string
	Type string // filter | nat
	Hook string // prerouting | input | forward | output | postrouting
	// Priority orders the chains of a hook. Lower priorities run first.
	Priority int32
	Rules    []Rule
}

// Rule matches packets and decides what happens to them. Zero fields match everything.
type Rule struct {
	In, Out             LinkMatch
	Source, Destination PrefixMatch
	IPv4                bool // only IPv4 packets
	Direct              bool // only packets that no destination NAT has redirected
	New                 bool // only packets that open a connection
	IPv6                bool // only IPv6 packets
	Redirected          bool // only packets that destination NAT has redirected
	Established         bool // only packets of an open connection, or errors about one
	// Forged matches only packets from a link that does not lead to their source.
	Forged bool
	// NoDNS matches only the ICMPv6 error that says that no program listens on port 53.
	NoDNS bool
	// Unroutable matches only packets for another computer to which the machine has no route. Marked packets may have
	// routes that the rule can't see, as with a transparent proxy, and never match.
	Unroutable bool
	Port       PortMatch
	Counted    bool // the kernel counts the packets that match
	Verdict    Verdict
	Why        string // a few words, kept as the rule's comment
}

// PortMatch compares the protocol, and a port unless its Number is 0.
type PortMatch struct {
	Protocol string // ProtocolTCP or ProtocolUDP; zero matches all
	Source   bool   // compare the source port instead of the destination port
	Number   uint16
	// Becomes replaces that port in the packet, unless it is 0. Connection tracking and the chains before see the old one.
	Becomes uint16
}

func (m PortMatch) words() []string {
	switch {
	case m == PortMatch{}:
		return nil
	case m.Number == 0:
		return []string{"meta l4proto " + m.Protocol}
	}

	field := m.Protocol + " dport"
	if m.Source {
		field = m.Protocol + " sport"
	}
	words := []string{fmt.Sprint(field, " ", m.Number)}
	if m.Becomes != 0 {
		words = append(words, fmt.Sprint(field, " set ", m.Becomes))
	}
	return words
}

// LinkMatch compares the name of a packet's link. A trailing '*' matches any suffix.
type LinkMatch struct {
	Name string
	Not  bool
}

// PrefixMatch compares an address.
type PrefixMatch struct {
	Prefix netip.Prefix
	Not    bool
}

// Verdict is the action of a rule.
type Verdict string

// The verdicts.
const (
	Accept     Verdict = "accept"
	Drop       Verdict = "drop"
	Masquerade Verdict = "masquerade"
	Reset      Verdict = "reject with tcp reset"
)

// String prints the rule as nft(8) would.
func (r Rule) String() string {
	var words []string
	if r.IPv4 {
		words = append(words, "meta nfproto ipv4")
	}
	if r.IPv6 {
		words = append(words, "meta nfproto ipv6")
	}
	words = appendMatch(words, "iifname", quoted(r.In.Name), r.In.Not)
	words = appendMatch(words, "oifname", quoted(r.Out.Name), r.Out.Not)
	words = appendPrefix(words, "saddr", r.Source)
	words = appendPrefix(words, "daddr", r.Destination)
	if r.Direct {
		words = append(words, "ct status ! dnat")
	}
	if r.New {
		words = append(words, "ct state new")
	}
	if r.Redirected {
		words = append(words, "ct status dnat")
	}
	if r.Established {
		words = append(words, "ct state established,related")
	}
	if r.Forged {
		words = append(words, "fib saddr . iif oif 0")
	}
	if r.NoDNS {
		words = append(words, "icmpv6 type destination-unreachable icmpv6 code port-unreachable @th,400,16 0x35")
	}
	words = append(words, r.Port.words()...)
	if r.Unroutable {
		words = append(words, "meta mark 0 fib daddr type != local fib daddr oif 0")
	}
	if r.Counted {
		words = append(words, "counter")
	}
	return strings.Join(append(words, string(r.Verdict)), " ")
}

func quoted(name string) string {
	if name == "" {
		return ""
	}
	return `"` + name + `"`
}

func appendMatch(words []string, key, value string, not bool) []string {
	switch {
	case value == "":
		return words
	case not:
		return append(words, key+" != "+value)
	}
	return append(words, key+" "+value)
}

func appendPrefix(words []string, key string, m PrefixMatch) []string {
	if !m.Prefix.IsValid() {
		return words
	}
	family := "ip6 "
	if m.Prefix.Addr().Is4() {
		family = "ip "
	}
	return appendMatch(words, family+key, m.Prefix.String(), m.Not)
}

// String prints the chain's first line.
func (c Chain) String() string {
	return fmt.Sprintf("chain %s type %s hook %s priority %d policy accept", c.Name, c.Type, c.Hook, c.Priority)
}

func (t *Table) lines() []string {
	lines := []string{"table inet " + TableName}
	for _, c := range t.Chains {
		lines = append(lines, "  "+c.String())
		for _, r := range c.Rules {
			lines = append(lines, "    "+r.String())
		}
	}
	return lines
}
