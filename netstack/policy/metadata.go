package policy

import (
	"net/netip"
	"slices"

	"starling.dev/starling/netstack/service"
)

// Metadata is the part of a plan that names the exceptions from the closed [MetadataRanges].
type Metadata struct {
	// Open lists the local pods that may connect to them.
	Open []Source
	// Nameservers lists the name servers of local pods in these ranges, sorted. Several clouds have their resolvers there.
	Nameservers []netip.Addr
}

// MakeMetadata returns the exceptions for the pods of one machine.
func MakeMetadata(local []service.Pod, source func(service.Pod) Source) (m Metadata) {
	for _, p := range local {
		if p.Metadata {
			m.Open = append(m.Open, source(p))
		}
		for _, a := range nameservers(p) {
			if IsMetadata(a) {
				m.Nameservers = append(m.Nameservers, a)
			}
		}
	}

	slices.SortFunc(m.Nameservers, netip.Addr.Compare)
	m.Nameservers = slices.Compact(m.Nameservers)
	return m
}

// MetadataRanges returns the link-local ranges, and the other addresses at which clouds hand out a machine's credentials.
func MetadataRanges() (list []netip.Prefix) {
	for _, text := range []string{
		"169.254.0.0/16", "fe80::/10",
		"100.100.100.200/32",     // Alibaba
		"168.63.129.16/32",       // Azure
		"192.0.0.192/32",         // Oracle
		"fd00:c1::a9fe:a9fe/128", // Oracle
		"fd00:ec2::/112",         // AWS
		"fd20:ce::254/128",       // Google
		"fd00:42::42/128",        // Scaleway
		"fd00:a9fe:a9fe::1/128",  // Akamai
	} {
		p := netip.MustParsePrefix(text)
		list = append(list, p)
		if p.Addr().Is4() { // the network may have a NAT64 of its own
			list = append(list, behind("64:ff9b::", p), behind("64:ff9b:1::", p))
		}
	}
	return list
}

// behind returns an IPv4 range within the /96 of a NAT64.
func behind(nat64 string, p netip.Prefix) netip.Prefix {
	a := netip.MustParseAddr(nat64).As16()
	copy(a[12:], p.Addr().AsSlice())
	return netip.PrefixFrom(netip.AddrFrom16(a), 96+p.Bits())
}

// IsMetadata reports whether an address is in the [MetadataRanges].
func IsMetadata(a netip.Addr) bool { return Outside{Ranges: MetadataRanges()}.has(a) }
