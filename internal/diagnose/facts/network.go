package facts

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// Network looks at the ports and connections of this machine's pods.
type Network struct {
	Kernel    *linux.Network
	Holder    *linux.Holder
	Directory *service.Directory
	Cluster   netip.Prefix
	Self      func() string // this machine's name

	// FailedConnections returns the attempts that the kernel has recorded, and the policies in force.
	FailedConnections func() (refused, reset []policy.Attempt, allows []policy.Allow, err error)
	// Pod returns the key of a pod, and its spec and status, if the core knows the pod.
	Pod   func(ctx context.Context, id string) (api.Key, api.Fields, bool)
	Awake func(podID string) bool
}

var errAsleep = errors.New("the pod is asleep")

// timeToListen is how long a program may take to open its ports, in a pod that has no probe to tell.
const timeToListen = 5 * time.Second

func (n *Network) checkPorts(ctx context.Context) ([]*apiv1.Finding, error) {
	return checks.Pods{
		Directory: n.Directory, Self: n.Self(),
		Listening: func(id string, withUDP bool) ([]linux.Listener, error) {
			if !n.Awake(id) {
				return nil, errAsleep
			}
			fd, err := linux.OpenNamespace(n.Kernel.NamespacePath(id))
			if err != nil {
				return nil, err
			}
			defer unix.Close(fd)
			if withUDP {
				return linux.Listening(fd)
			}
			return linux.ListeningTCP(fd)
		},
		Settled: func(id string) bool {
			_, fields, ok := n.Pod(ctx, id)
			return ok && !slices.ContainsFunc(fields.Keys("status.containers"), func(name string) bool {
				return time.Since(fields.Time(api.Child("status.containers", name)+".started")) < timeToListen
			})
		},
	}.Ports(), nil
}

// checkConnections reports the connections of pods that the kernel has seen fail.
func (n *Network) checkConnections(context.Context) ([]*apiv1.Finding, error) {
	refused, reset, allows, err := n.FailedConnections()
	c := checks.Connections{Directory: n.Directory, Self: n.Self(), Allows: allows}
	return c.Check(refused, reset), err
}

// checkPools reports the services whose addresses from pools this machine should answer for, and clients may not reach.
func (n *Network) checkPools(context.Context) ([]*apiv1.Finding, error) {
	off, subnets, err := n.Holder.OffLink()
	pools := checks.Pools{Self: n.Self(), InUse: n.Holder.InUse(), OffLink: off, Subnets: subnets}
	return pools.Check(n.Directory.Services()), err
}

// checkEstablished reports the servers from which pods await an answer, and their clients.
func (n *Network) checkEstablished(context.Context) ([]*apiv1.Finding, error) {
	return checks.Established(n.Directory, n.Self(), func(id string) checks.Sockets {
		fd, err := linux.OpenNamespace(n.Kernel.NamespacePath(id))
		if err != nil {
			return linux.TCPConnections{} // the pod is being removed
		}
		defer unix.Close(fd)

		connections, _ := linux.ConnectionsIn(fd) // a kernel may lack the module tcp_diag
		return connections
	}), nil
}

// subnets implements [checks.Unanswered.Subnets]. After an error it returns fewer, and the finding only lacks a detail.
func (n *Network) subnets() (list []checks.Subnet) {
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
				list = append(list, checks.Subnet{Address: p, Link: l.Name, Uplink: l.Name == uplink})
			}
		}
	}
	return list
}

func (n *Network) checkPaths(context.Context) ([]*apiv1.Finding, error) {
	list, err := n.Kernel.CheckPaths(n.machinesAlive())
	return networkFindings(list), err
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
