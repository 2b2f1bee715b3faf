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
		Uses:   machinesWithoutKernelTunnels,
	}
}

// machinesWithoutKernelTunnels returns the machines that the earlier default leaves in clear. Before the exemptions are recorded, they
// have no device. Later they have that of the peer, and a machine without one has been told so by a flag.
func machinesWithoutKernelTunnels(c lifecycle.Cluster) (uses []Use) {
	const device, lan = "status.wireguard.device", "status.lan"
	affected := "process"
	if Upgrading(c) {
		affected = ""
	}

	for _, m := range c.Objects("Machine") {
		status := m.Select(device, lan)
		if c.Belongs(m.Key.Name) && !m.Fields.Has("spec.wireguard") && status.String(device) == affected && !status.Has(lan) {
			uses = append(uses, Use{Object: m.Key})
		}
	}
	return uses
}
