package facts

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/peer"
)

// Firewall finds the host ports that this machine's firewall closes.
type Firewall struct {
	Core    *peer.Driver
	Kernel  *linux.Network
	Address func() *netip.Addr // this machine's; nil if it is unknown
}

func (f *Firewall) check() observe.Check {
	return observe.NewCheck("the firewall at host ports", time.Minute, f.findings)
}

func (f *Firewall) findings(ctx context.Context) (list []finding.Finding, _ error) {
	at := netip.IPv4Unspecified()
	if a := f.Address(); a != nil {
		at = *a
	}

	var self string
	var wanted map[api.Key][]firewall.Port
	err := f.Core.Query(ctx, func(c *peer.Core) { self, wanted = c.Self().Name, guardedPorts(c, at) })
	if err != nil || len(wanted) == 0 {
		return nil, err
	}
	closed, err := linux.ClosedPorts(f.Kernel, slices.Concat(slices.Collect(maps.Values(wanted))...))

	for _, key := range slices.SortedFunc(maps.Keys(wanted), api.Key.Compare) {
		facts := network.Firewalled{Workload: key, Machine: self}
		for _, p := range wanted[key] {
			if len(closed[p]) > 0 {
				facts.Ports = append(facts.Ports, pod.PortRun{First: p.Number, Last: max(p.Number, p.Last)}.String()+"/"+p.Protocol)
			}
			for _, by := range closed[p] {
				facts.Commands = append(facts.Commands, by.Remedy.Command)
			}
		}
		list = append(list, network.FirewalledRules.Judge(facts)...)
	}
	return list, err
}

// guardedPorts returns the ports of this machine that obey its firewall, by workload. It reads the specs of deployments, so that
// the answer to an apply need not wait for pods.
func guardedPorts(c *peer.Core, at netip.Addr) map[api.Key][]firewall.Port {
	cluster, self := c.Cluster(nil), c.Self().Name
	here := map[string]bool{}
	for _, o := range c.Here() {
		here[pod.Owner(o)] = true
	}

	ports := map[api.Key][]firewall.Port{}
	ofNoDeployment := func(o lifecycle.Outline) bool { return !strings.HasPrefix(o.Parent, "deployment/") }
	for _, o := range slices.AppendSeq(slices.Clone(cluster.Objects("Deployment")), cluster.Find("Pod", ofNoDeployment)) {
		if o.Deleted || !pod.HasHostPorts(o.Fields) || (!o.Fields.Bool("spec.network.publish") && !here[pod.Owner(o)]) {
			continue
		}
		if list := guardedRuns(o.Fields, exemption.PortsOf(cluster, o, self), at); len(list) > 0 {
			ports[o.Key] = list
		}
	}
	return ports
}

// guardedRuns returns the ports and ranges of a spec that obey the firewall, for each protocol that it names.
func guardedRuns(spec api.Fields, kept exemption.Ports, at netip.Addr) (list []firewall.Port) {
	for _, protocol := range []string{netstack.ProtocolTCP, netstack.ProtocolUDP} {
		for _, run := range pod.OpenRuns(spec, protocol) {
			port := firewall.Port{Protocol: protocol, Number: run.First, Address: at}
			if run.Last > run.First {
				port.Last = run.Last
			}
			if !kept.Of(run.First).PastFirewall {
				list = append(list, port)
			}
		}
	}
	return list
}
