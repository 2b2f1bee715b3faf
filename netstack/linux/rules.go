package linux

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const (
	// mainPriority is the priority of the kernel's rule for the main table, which has our routes.
	mainPriority = 32766
	// maxDiversions bounds the routes that one check tries.
	maxDiversions = 256
)

// checkRules reports a rule of policy routing, such as a VPN's, that takes packets for pods away from our routes.
// Call it in the machine's namespace: our strict socket refuses the library's requests for rules and single routes.
func checkRules(host *space, cluster netip.Prefix, state machineState) []Finding {
	rules, _ := netlink.RuleList(netlink.FAMILY_V6) // a kernel without policy routing has none
	first := slices.IndexFunc(rules, func(r netlink.Rule) bool { return r.Priority > 0 && r.Priority < mainPriority })
	if first < 0 {
		return nil
	}

	destinations := routedAddresses(host, cluster, state)
	for _, to := range destinations[:min(len(destinations), maxDiversions)] {
		fate := diversion(to)
		if fate == "" || !slices.Contains(routedAddresses(host, cluster, state), to) { // its pod may have left meanwhile
			continue
		}

		command := fmt.Sprintf("ip -6 rule add to %s lookup main priority %d", cluster, max(rules[first].Priority-1, 1))
		return []Finding{{
			Check: "rule", CutsOff: true, Problem: fmt.Sprintf("a rule of `ip -6 rule` %s, so they don't reach the pods", fate),
			Remedy: "remove that rule, or exempt the cluster's range with: " + command,
		}}
	}
	return nil
}

// routedAddresses returns an address of each of our routes that leads through a link to the cluster's range.
func routedAddresses(host *space, cluster netip.Prefix, state machineState) (list []netip.Addr) {
	routes, _ := host.ourRoutes(0, state.links) // Doctor has just listed routes, and reports an error of that
	for _, r := range routes {
		if cluster.Contains(r.Prefix.Addr()) && !r.Local && !r.Unreachable() {
			list = append(list, r.Prefix.Addr())
		}
	}
	return list
}

// diversion describes the effect of the rules on packets to an address. It returns "" if the packets take our routes.
func diversion(to netip.Addr) string {
	found, err := netlink.RouteGet(to.AsSlice())
	switch {
	case err != nil:
		return "drops packets for the cluster's range"
	case len(found) > 0 && found[0].Table != unix.RT_TABLE_MAIN && found[0].Table != unix.RT_TABLE_LOCAL:
		return fmt.Sprintf("sends packets for the cluster's range to table %d", found[0].Table)
	}
	return ""
}
