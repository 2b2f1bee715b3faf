package linux

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
)

const (
	// mainPriority is the priority of the kernel's rule for the main table, which has our routes.
	mainPriority = 32766
	// maxDiversions bounds the routes that one check tries in each range.
	maxDiversions = 256
)

// ruleFamily describes the policy routing of an IP family.
type ruleFamily struct {
	number  int
	command string // lists the rules
	packets string // names our packets in a finding
	// lookup is the action of a rule that leads to our routes, and to no others.
	lookup string
	// rangeOf returns the range of ours that a route is in, if the route leads to pods and is of this family.
	rangeOf func(netstack.Route) (netip.Prefix, bool)
}

func ruleFamilies(cluster netip.Prefix) []ruleFamily {
	const ipv4RangeBits = 16 // of aliases, of pods and of the NAT64
	return []ruleFamily{{
		number: netlink.FAMILY_V6, command: "ip -6 rule", packets: "packets for the cluster's range", lookup: "lookup main",
		rangeOf: func(r netstack.Route) (netip.Prefix, bool) {
			return cluster, cluster.Contains(r.Prefix.Addr()) && !r.Local && !r.Unreachable()
		},
	}, {
		// Other computers may be in the same ranges. Ours are the routes to single addresses, so the rest stays with the VPN.
		number: netlink.FAMILY_V4, command: "ip rule", packets: "packets for the pods' IPv4 addresses",
		lookup: "lookup main suppress_prefixlength 31",
		rangeOf: func(r netstack.Route) (netip.Prefix, bool) {
			return netip.PrefixFrom(r.Prefix.Addr(), ipv4RangeBits).Masked(), r.Prefix.Addr().Is4() && netstack.IsOurLink(r.Link)
		},
	}}
}

// checkRules reports the rules of policy routing, such as a VPN's, that take packets for pods away from our routes.
// Call it in the machine's namespace: our strict socket refuses the library's requests for rules and single routes.
func checkRules(host *space, cluster netip.Prefix, state machineState) (found []finding.Finding) {
	for _, family := range ruleFamilies(cluster) {
		rules, _ := netlink.RuleList(family.number) // a kernel without policy routing has none
		first := slices.IndexFunc(rules, func(r netlink.Rule) bool { return r.Priority > 0 && r.Priority < mainPriority })
		if first < 0 {
			continue
		}
		ranges, fate := family.diverted(host, state)
		if len(ranges) == 0 {
			continue
		}

		var commands []string
		priority := max(rules[first].Priority-1, 1)
		for _, r := range ranges {
			commands = append(commands, fmt.Sprintf("%s add to %s %s priority %d", family.command, r, family.lookup, priority))
		}
		f := netstack.Fault("rule", fmt.Sprintf("a rule of `%s` %s, so they don't reach the pods", family.command, fate),
			"remove that rule, or exempt the pods with: "+strings.Join(commands, " && "))
		found = append(found, netstack.CutOff(f, family.number == netlink.FAMILY_V4))
	}
	return found
}

// diverted returns the ranges whose packets don't take our routes, and describes what happens to those of the first.
func (f ruleFamily) diverted(host *space, state machineState) (ranges []netip.Prefix, fate string) {
	routes, _ := host.ourRoutes(0, state.links) // Doctor has just listed routes, and reports an error of that
	tried := map[netip.Prefix]int{}
	for _, route := range routes {
		within, ok := f.rangeOf(route)
		if !ok || tried[within] == maxDiversions || slices.Contains(ranges, within) {
			continue
		}
		tried[within]++

		effect := f.diversion(route.Prefix.Addr())
		if effect == "" {
			continue
		}
		if now, _ := host.ourRoutes(0, state.links); slices.Contains(now, route) { // its pod may have left meanwhile
			ranges, fate = append(ranges, within), cmp.Or(fate, effect)
		}
	}
	return ranges, fate
}

// diversion describes the effect of the rules on packets to an address. It returns "" if the packets take our routes.
func (f ruleFamily) diversion(to netip.Addr) string {
	found, err := netlink.RouteGet(to.AsSlice())
	switch {
	case err != nil:
		return "drops " + f.packets
	case len(found) > 0 && found[0].Table != unix.RT_TABLE_MAIN && found[0].Table != unix.RT_TABLE_LOCAL:
		return fmt.Sprintf("sends %s to table %d", f.packets, found[0].Table)
	}
	return ""
}
