package clat

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"starling.dev/starling/netstack"
)

// Lead gives each target, an IPv6 address, an address of the machine's range. Packets that the
// machine's destination NAT sends to that address reach the target; their source is the client's
// address in the NAT64 prefix. Lead is for targets without an own address in the range (see
// Addresses).
//
// The targets replace those of earlier calls. A target keeps its address while it is listed. The
// address derives from a hash of the target if that address is free. The caller must not change the
// map.
func (d *Device) Lead(targets []netip.Addr) (map[netip.Addr]netip.Addr, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(targets) == len(d.leads) && !slices.ContainsFunc(targets, func(a netip.Addr) bool { return !d.leads[a].IsValid() }) {
		return d.leads, nil
	}
	leads := make(map[netip.Addr]netip.Addr, len(targets))
	used := map[netip.Addr]bool{}
	for _, to := range targets {
		if a := d.leads[to]; a.IsValid() {
			leads[to], used[a] = a, true
		}
	}
	for _, to := range targets {
		if leads[to].IsValid() {
			continue
		}
		a := netstack.PickIPv4(leadRange, to.String(), func(a netip.Addr) bool { return used[a] })
		if !a.IsValid() {
			return d.leads, fmt.Errorf("lead IPv4 to %s: all addresses of %v are in use", to, leadRange)
		}
		leads[to], used[a] = a, true
	}
	if maps.Equal(leads, d.leads) {
		return d.leads, nil
	}
	d.leads = leads
	return leads, d.publish()
}
