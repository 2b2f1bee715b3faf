package facts

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// Network looks at the ports and connections of this machine's pods.
type Network struct {
	Kernel    *linux.Network
	Proxy     Proxy
	Holder    *linux.Holder
	Directory *service.Directory
	Cluster   netip.Prefix
	Self      func() string // this machine's name

	// FailedConnections returns the attempts that the kernel has recorded, and the policies in force.
	FailedConnections func() (policy.Connections, error)
	// Pod returns the key of a pod, and its spec and status, if the core knows the pod.
	Pod   func(ctx context.Context, id string) (api.Key, api.Fields, bool)
	Awake func(podID string) bool

	exempt exemptCalls
}

func (n *Network) checkPaths(context.Context) ([]finding.Finding, error) {
	return n.Kernel.CheckPaths(n.machinesAlive())
}

// machinesAlive returns the names of the machines that answer this one.
func (n *Network) machinesAlive() (names []string) {
	for _, m := range n.Directory.Machines() {
		if !m.Doubtful && !m.Silent {
			names = append(names, m.Name)
		}
	}
	return names
}

// checkPools reports the services whose addresses from pools this machine should answer for, and clients may not reach.
func (n *Network) checkPools(context.Context) (list []finding.Finding, err error) {
	off, subnets, err := n.Holder.OffLink()
	inUse := n.Holder.InUse()
	if len(off) == 0 && len(inUse) == 0 {
		return nil, err
	}

	told := map[[2]string]bool{} // by pool and code; a pool names only its first address
	for _, s := range n.Directory.Services() {
		for _, a := range s.External {
			facts := network.PoolAddress{
				Machine: n.Self(), Object: s.Key, Pool: api.Key{Kind: "Pool", Name: s.Pool},
				Address: a, UsedBy: inUse[a], OffLink: slices.Contains(off, a), Subnets: subnets,
			}
			for _, f := range network.PoolAddressRules.Judge(facts) {
				list = append(list, f)
				if id := [2]string{s.Pool, f.Code}; !told[id] {
					told[id], f.Object = true, facts.Pool
					list = append(list, f)
				}
			}
		}
	}
	return list, err
}

// subnet is an address of one of the machine's links, with the length of its prefix.
type subnet struct {
	Address netip.Prefix
	Link    string
	Uplink  bool
}

// subnets returns those of the machine, without the cluster's. After an error it returns fewer.
func (n *Network) subnets() (list []subnet) {
	uplink, err := n.Kernel.Uplink()
	if err != nil {
		return nil
	}

	links, _ := net.Interfaces()
	for _, l := range links {
		if l.Flags&net.FlagUp == 0 || l.Flags&net.FlagLoopback != 0 || l.Name == netstack.TranslatorLink {
			continue
		}

		addresses, _ := l.Addrs()
		for _, a := range addresses {
			p, err := netip.ParsePrefix(a.String())
			if err == nil && p.Addr().IsGlobalUnicast() && !n.Cluster.Contains(p.Addr()) {
				list = append(list, subnet{Address: p, Link: l.Name, Uplink: l.Name == uplink})
			}
		}
	}
	return list
}
