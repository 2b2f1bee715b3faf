package facts

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// checkEstablished reports the servers from which pods await an answer, and their clients.
func (n *Network) checkEstablished(context.Context) (list []finding.Finding, _ error) {
	self, owner := n.Self(), owners(n.Directory)
	for _, p := range n.Directory.PodsIf(func(p service.Pod) bool { return p.Machine == self && p.Running }) {
		fd, err := linux.OpenNamespace(n.Kernel.NamespacePath(p.ID))
		if err != nil {
			continue // the pod is being removed
		}
		open, _ := linux.ConnectionsIn(fd) // a kernel may lack the module tcp_diag
		unix.Close(fd)

		list = append(list, network.ConnectionsRules.Judge(network.Connections{
			Pod: p.Key, Clients: clientsByWorkload(owner, open.Clients()),
			Awaited: serversAt(owner, open.Waiting(network.BriefWait)), LongAwaited: serversAt(owner, open.Waiting(network.LongWait)),
		})...)
	}
	return list, nil
}

func serversAt(owner func(netip.Addr) service.Owner, servers []netip.AddrPort) (names []string) {
	for _, at := range servers {
		if at.Addr().Unmap() != netstack.SelfIPv4 { // the pod's relay waits there for the pod itself
			names = append(names, serverAt(owner, at))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func clientsByWorkload(owner func(netip.Addr) service.Owner, clients map[netip.Addr]int) map[string]int {
	counts := map[string]int{}
	for from, n := range clients {
		// The pod's relay repeats each connection from the loopback address, and those of a machine say nothing about a client.
		if !from.IsLoopback() && owner(from).Machine == "" {
			counts[cmp.Or(nameAt(owner, from), "other addresses")] += n
		}
	}
	return counts
}
