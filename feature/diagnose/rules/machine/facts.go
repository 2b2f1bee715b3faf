package machine

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

// Links lists the machines that this one does not reach in the usual way.
type Links struct {
	Self                   string
	GossipPort, StreamPort uint16 // of this machine, and so probably of the others

	Carried    []Carried
	Undialable []string // they call back
	NoUDP      []string // they can be dialed
	NoTunnel   []string // they are behind the NAT of another place, and WireGuard is off at one end

	Misdirected []Misdirected

	Stalled     []string // they are not connected: TCP connects, but handshakes time out
	StallRemedy string

	Loss map[string]int // the percentage of lost probes, by machine
}

// Carried names a machine, and the one that carries the connection to it.
type Carried struct{ To, By string }

// Misdirected names a machine that gets no UDP packets at its advertised address, while dials find it at another one.
type Misdirected struct {
	To                string
	Advertised, Found netip.Addr
}

// Load has the fields of usage.Load, which explains them.
type Load struct {
	Cores        int
	Used, ByPods float64
	Busiest      api.Key
	ByBusiest    float64
	ByOnePod     float64
}

// Resolvers describes the recent queries that the machine has forwarded for its pods.
type Resolvers struct {
	// Down says that all have failed since a time. Rejecting says that they got answers.
	Down, Rejecting bool
	Since           time.Time
	Queries         int
	// Pods lists those whose lookups keep failing.
	Pods []api.Key

	Addresses []string
	Override  string // the file that replaces the machine's resolv.conf
}

// aboutLinks begins a finding about the links to some machines.
func aboutLinks(machines ...string) finding.Finding {
	return finding.Finding{Topic: "network", Details: finding.Details{Machines: slices.Sorted(slices.Values(machines))}}
}

// someOf names the first few of some machines.
func someOf(machines []string) string {
	const most = 3
	sorted := slices.Sorted(slices.Values(machines))
	names := strings.Join(sorted[:min(len(sorted), most)], " and ")
	if len(sorted) > most {
		names += " and others"
	}
	return names
}
