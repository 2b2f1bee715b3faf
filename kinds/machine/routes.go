package machine

import (
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// RoutesBut returns the fields of all routes except those of one machine.
func RoutesBut(all map[string]string, except string) api.Fields {
	fields := make(api.Fields, len(all))
	for machine, list := range all {
		if machine != except {
			fields[api.Join("cluster", "routes", machine)] = list
		}
	}
	return fields
}

// RoutesOf returns, by machine, the value of "cluster.routes.NAME" for the other machines: the
// machine's address, the prefixes behind it (its own /96 and the /128 of each pod that moved
// there), and its tunnel end if it has one. The result depends on the members and on the status of
// machines and pods, but not on who is alive. moved are the pods that may have left their machine's
// prefix.
func RoutesOf(v lifecycle.Cluster, moved []*lifecycle.Object) map[string]string {
	machines := map[string]*lifecycle.Object{}
	routes := map[string][]string{}
	for _, m := range v.Objects("Machine") {
		status := m.Select("status.prefix", "status.address")
		p, err := netip.ParsePrefix(status.String("status.prefix"))
		if address := status.String("status.address"); err == nil && address != "" && v.Belongs(m.Key.Name) && !copiesKey(v, m) {
			machines[m.Key.Name] = m
			routes[m.Key.Name] = []string{address, p.String()}
			if end := TunnelOf(m); end != "" {
				routes[m.Key.Name] = append(routes[m.Key.Name], end)
			}
		}
	}
	for _, p := range moved {
		machine, address, ok := pod.Home(p)
		if m := machines[machine]; ok && m != nil && !pod.IsAtHome(m, address) {
			routes[machine] = append(routes[machine], netip.PrefixFrom(address, 128).String())
		}
	}
	lists := make(map[string]string, len(routes))
	for machine, list := range routes {
		slices.Sort(list[1:])
		lists[machine] = api.List(list...)
	}
	return lists
}

// copiesKey reports whether a member reports the WireGuard key of another machine. Its tunnel would replace that machine's.
func copiesKey(v lifecycle.Cluster, m *lifecycle.Object) bool {
	const path = "status.wireguard.key"
	own := m.Results["wireguard"]
	return !OwnsKey(m) && own.Outputs.Has(path) && slices.ContainsFunc(v.Objects("Machine"), func(other *lifecycle.Object) bool {
		return OwnsKey(other) && other.Results["wireguard"].Outputs[path] == own.Outputs[path] && v.Belongs(other.Key.Name)
	})
}

// Prefix returns the prefix that a machine has in a cluster, given the IDs of both.
func Prefix(cluster, machine []byte) netip.Prefix {
	return netstack.MachinePrefix(netstack.ClusterPrefix(cluster), machine)
}

// Entry returns a machine as the name service needs it: with its address in the cluster.
func Entry(o *lifecycle.Object, silent bool) service.Machine {
	m := service.Machine{Name: o.Key.Name, Silent: silent}
	if own, err := netip.ParsePrefix(o.Select("status.prefix").String("status.prefix")); err == nil {
		m.Address = netstack.MachineAddress(own)
	}
	return m
}
