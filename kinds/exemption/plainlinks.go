package exemption

import "starling.dev/starling/lifecycle"

// PlainLinks is the topic of machines that send pod traffic in clear if the kernel's WireGuard can't be used. A firewall may still
// close their port for tunnels.
const PlainLinks = "plain-links"

func plainLinks() Topic {
	return Topic{
		Name:   PlainLinks,
		Keeps:  "sends pod traffic in clear unless the kernel's WireGuard can be used",
		Before: "Open UDP port 51820 between the machines, also at your provider.",
		Uses:   machinesWithoutTunnels,
	}
}

func machinesWithoutTunnels(c lifecycle.Cluster) (uses []Use) {
	const key, lan = "status.wireguard.key", "status.lan"
	for _, m := range c.Objects("Machine") {
		status := m.Select(key, lan)
		if c.Belongs(m.Key.Name) && !m.Fields.Has("spec.wireguard") && !status.Has(key) && !status.Has(lan) {
			uses = append(uses, Use{Object: m.Key})
		}
	}
	return uses
}
