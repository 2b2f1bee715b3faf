package claims

import "strings"

// The address ranges, which are the same on every machine.
const (
	PodRange        = "10.63.0.0/16"
	TranslatorRange = "10.62.0.0/16"
)

// AliasRanges returns the ranges from which a cluster takes one /16 for its aliases, the best first.
func AliasRanges() []string { return []string{"172.16.0.0/12", "10.61.0.0/16", "198.18.0.0/16"} }

// MachineIPv4 is the address at which a pod reaches its own machine. RFC 7335 keeps its range from every network.
const MachineIPv4 = "192.0.0.7"

// The names of links, or their beginnings.
const (
	PodLinks       = "slp"
	InterfaceLinks = "sli"
	TranslatorLink = "slnat64"
	TunnelLink     = "slwg"
)

// Table begins the name of each of the peer's nftables tables.
const Table = "starling"

// The sysctls that make a machine forward packets.
const Forwarding4, Forwarding6 = "net/ipv4/ip_forward", "net/ipv6/conf/all/forwarding"

// Named is a claim that only has a name and a purpose.
type Named struct{ Name, For string }

// Ranges returns the address ranges. Only the addresses that are in use have routes, so the machine reaches other computers in
// the same ranges.
func Ranges() []Named {
	return []Named{
		{PodRange, "the IPv4 addresses of the machine's pods"},
		{TranslatorRange, "the NAT64: pods with `ipv4: clat`, and IPv4 connections to pods on other machines"},
		{
			"one /16 of " + strings.Join(AliasRanges(), ", "),
			"aliases, the IPv4 addresses of pods and services in the whole cluster: the first /16 that no machine's main table has a route into",
		},
		{MachineIPv4 + "/32", "the machine itself, as its pods see it"},
	}
}

// Links returns the links. A '*' stands for any characters.
func Links() []Named {
	return []Named{
		{PodLinks + "*", "one for each pod"},
		{InterfaceLinks + "*", "one for each further interface of a pod"},
		{TranslatorLink, "the NAT64"},
		{TunnelLink, "the WireGuard tunnels"},
	}
}

// NoLoopback6 is the key of the setting that turns IPv6 off on the loopback interface.
const NoLoopback6 = "net/ipv6/conf/lo/disable_ipv6"

// LoopbackFilter4 is the key of the setting that makes the loopback interface drop packets from other computers' addresses.
const LoopbackFilter4 = "net/ipv4/conf/lo/rp_filter"

// Sysctl is a setting of the kernel that the peer sets.
type Sysctl struct {
	Key   string // below /proc/sys; LINK stands for the name of a link
	Value string
	For   string
	// Without is the harm while the setting has another value. It is empty for a setting that only some machines need.
	Without string
}

// Sysctls returns the settings that the peer changes outside of its own links.
func Sysctls() []Sysctl {
	const lanOnly = "answering for pods on the LAN; only in the network mode lan"
	return []Sysctl{
		{NoLoopback6, "0", "the machine's address in the cluster", "IPv6 is disabled on the loopback interface, so pods have no network"},
		{Forwarding6, "1", "all traffic of pods", "the machine does not forward IPv6, so its pods have no network"},
		{Forwarding4, "1", "the IPv4 traffic of pods", "the machine does not forward IPv4, so its pods can't reach IPv4 addresses"},
		{LoopbackFilter4, "2", "published ports, whose first packets pass that link after the firewall", ""},
		{"net/ipv6/conf/LINK/accept_ra", "2", "keeping the routes from router advertisements; only on links that accepted them", ""},
		{"net/ipv6/conf/all/proxy_ndp", "1", lanOnly, ""},
		{"net/ipv6/neigh/LINK/proxy_delay", "0", lanOnly, ""},
	}
}
