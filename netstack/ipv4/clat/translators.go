package clat

import (
	"net/netip"
	"slices"

	"starling.dev/starling/netstack/ipv4/xlat"
)

// behind returns the address behind a pod's CLAT: the same offset as native, in clatRange.
func behind(native netip.Addr) netip.Addr {
	b := native.As4()
	b[2] |= 1 << 7
	return netip.AddrFrom4(b)
}

// fragmentHeader is the size of the IPv6 fragment header.
const fragmentHeader = 8

// clat returns the configuration of a pod's CLAT. It maps 192.0.0.2 to an address that only the two
// translators know. Its output is on no link, so the MTU leaves room for a fragment header, and
// fragments are not split again.
func (c Config) clat(p *pod) xlat.Config {
	return xlat.Config{
		Prefix: c.Prefix,
		Mappings: []xlat.Mapping{{
			IPv4: netip.PrefixFrom(PodAddress, 32),
			IPv6: netip.PrefixFrom(xlat.Embed(between, p.behind), 128),
		}},
		Translator4: podTranslator,
		MTU4:        c.MTU, MTU6: c.MTU + fragmentHeader, LowestMTU6: c.MTU + fragmentHeader,
		ComputeUDPChecksum: true,
	}
}

// nat64 returns the configuration of the machine's translator. It has one mapping for all pods
// behind their CLATs, one for each pod's own address, and one for each target of Lead.
//
// The whole path between the NAT64 and a pod is on this machine. So packets that may be fragmented
// are split to the MTU of the pods' links, not to 1,280 bytes. Other packets are passed on; if one
// does not fit into a pod's link, the kernel answers it.
func (c Config) nat64(pods map[string]*pod, leads map[netip.Addr]netip.Addr) xlat.Config {
	cfg := xlat.Config{
		Prefix:      c.Prefix,
		Mappings:    []xlat.Mapping{{IPv4: clatRange, IPv6: netip.PrefixFrom(xlat.Embed(between, clatRange.Addr()), 96+clatRange.Bits())}},
		Translator4: translator,
		Translator6: xlat.Embed(c.Prefix, translator),
		MTU4:        c.MTU, MTU6: c.MTU, LowestMTU6: c.MTU,
		ComputeUDPChecksum: true,
	}
	for _, p := range pods {
		if p.mtu != 0 {
			cfg.LowestMTU6 = min(cfg.LowestMTU6, p.mtu)
		}
		cfg.Mappings = append(cfg.Mappings, xlat.Mapping{
			IPv4: netip.PrefixFrom(p.native, 32), IPv6: netip.PrefixFrom(p.Address, 128),
		})
	}
	for to, a := range leads {
		if !slices.ContainsFunc(cfg.Mappings, func(m xlat.Mapping) bool { return m.IPv6 == netip.PrefixFrom(to, 128) }) {
			cfg.Mappings = append(cfg.Mappings, xlat.Mapping{IPv4: netip.PrefixFrom(a, 32), IPv6: netip.PrefixFrom(to, 128)})
		}
	}
	return cfg
}
