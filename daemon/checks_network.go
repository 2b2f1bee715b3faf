package daemon

import (
	"context"
	"net"
	"net/netip"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// checkTraffic reports the failures that the site proxy and the DNS server have seen.
func (n serverNetwork) checkTraffic(ctx context.Context, ports *tlsPorts, quality *checks.Quality) ([]*apiv1.Finding, error) {
	d, now := n.d, time.Now()
	_, report := d.follower.Health()
	quality.Note(report, now)
	speaksTLS := ports.round(ctx)
	found := checks.Requests(d.follower.Sites(), report, d.follower.Directory(), d.home.selfKey().Name, speaksTLS)
	found = append(found, checks.Rejections(report, d.follower.Directory(), speaksTLS)...)
	found = append(found, checks.Disagreements(report, d.follower.Directory())...)
	found = append(found, checks.Refusals(report)...)
	found = append(found, checks.RouteLimits(report)...)
	found = append(found, checks.UnknownHosts(d.follower.Sites(), report)...)
	found = append(found, checks.Lookups(d.names.Server.MissingNames(now))...)
	found = append(found, checks.IPv4Lookups(d.names.Server.IPv6Names(now))...)

	suffering := d.names.Server.Unanswered(now)
	if outage, ok := d.names.Upstream.Outage(now); ok {
		found = append(found, checks.Resolvers(outage, filepath.Join(d.cfg.Data, resolvers), suffering)...)
	}
	return found, nil
}

// checkConnections reports the connections of pods that the kernel has seen fail.
func (n serverNetwork) checkConnections(context.Context) ([]*apiv1.Finding, error) {
	refused, reset, allows, err := n.d.follower.FailedConnections()
	c := checks.Connections{Directory: n.d.follower.Directory(), Self: n.d.home.selfKey().Name, Allows: allows}
	return c.Check(refused, reset), err
}

// checkPools reports the services whose addresses from pools this machine should answer for, and clients may not reach.
func (n serverNetwork) checkPools(context.Context) ([]*apiv1.Finding, error) {
	holder := n.d.follower.Holder()
	off, subnets, err := holder.OffLink()
	pools := checks.Pools{Self: n.d.home.selfKey().Name, InUse: holder.InUse(), OffLink: off, Subnets: subnets}
	return pools.Check(n.d.follower.Directory().Services()), err
}

// checkLoss reports the probes of gossip that get no answer. It adds probes only on paths that have lost some.
func (n serverNetwork) checkLoss(context.Context) ([]*apiv1.Finding, error) {
	const mostPaths = 8 // that get more probes in one round
	percent, probed := map[string]int{}, 0
	for _, m := range n.d.mesh.membership.Members() {
		if !m.Alive {
			continue
		}

		if probed < mostPaths && n.d.mesh.membership.ProbeClosely(m.ID) {
			probed++
		}
		if loss, known := n.d.mesh.membership.Loss(m.ID); known {
			machine, _ := n.d.verifier.Snapshot().ByID(m.ID) // gossip can forge names
			percent[machine.Name] = loss
		}
	}
	return checks.Loss(percent), nil
}

// checkEstablished reports the servers from which pods await an answer, and their clients.
func (n serverNetwork) checkEstablished(context.Context) ([]*apiv1.Finding, error) {
	return checks.Established(n.d.follower.Directory(), n.d.home.selfKey().Name, func(id string) checks.Sockets {
		fd, err := linux.OpenNamespace(n.d.network.NamespacePath(id))
		if err != nil {
			return linux.TCPConnections{} // the pod is being removed
		}
		defer unix.Close(fd)

		connections, _ := linux.ConnectionsIn(fd) // a kernel may lack the module tcp_diag
		return connections
	}), nil
}

// subnets implements [checks.Unanswered.Subnets]. After an error it returns fewer, and the finding only lacks a detail.
func (k containerChecks) subnets() (list []checks.Subnet) {
	cluster := k.d.home.log.Cluster()
	uplink, err := k.d.network.Uplink()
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
			if err == nil && p.Addr().IsGlobalUnicast() && !netstack.ClusterPrefix(cluster[:]).Contains(p.Addr()) {
				list = append(list, checks.Subnet{Address: p, Link: l.Name, Uplink: l.Name == uplink})
			}
		}
	}
	return list
}

// ping implements [server.Config.Ping].
func (g *mesh) ping(ctx context.Context, id crdt.MachineID) bool {
	for _, m := range g.membership.Members() {
		if m.ID == id {
			to := gossip.PingAddr(g.membership, m, gossip.PathsOf(g.transport).Link(id).Addr)
			return to.IsValid() && linux.Ping(ctx, to)
		}
	}
	return false
}
