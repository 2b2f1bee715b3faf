package network

import (
	"errors"
	"strings"

	"starling.dev/starling/feature/sites"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/hostports"
	"starling.dev/starling/netstack/linux/policies"
	"starling.dev/starling/netstack/linux/services"
	"starling.dev/starling/netstack/service"
)

// tables are the kernel's tables that the follower fills.
type tables struct {
	table    *services.Table
	policies *policies.Table
	ports    *hostports.Table
}

func openTables(cfg Config, directory *service.Directory) (t tables, err error) {
	source := netstack.MachineAddress(cfg.Own)
	t.table, err = services.New(services.Config{Prefix: netstack.ServicePrefix(cfg.Cluster), Source: source})
	if err != nil {
		return t, err
	}
	t.policies, err = policies.New(policies.Config{Cluster: cfg.Cluster, Peer: []uint16{cfg.GossipPort, cfg.StreamPort}, Resolver: source})
	if err != nil {
		return t, errors.Join(err, t.table.Close())
	}
	t.ports, err = hostports.New(hostports.Config{Cluster: cfg.Cluster, Source: source})
	if err != nil {
		return t, errors.Join(err, t.table.Close(), t.policies.Close())
	}
	t.ports.PodOf = func(cgroup string) string { return podWithCgroup(directory, cgroup) }
	return t, nil
}

// podWithCgroup returns the pod whose ID is a part of a cgroup's path, or "".
func podWithCgroup(directory *service.Directory, cgroup string) string {
	pods := directory.PodsIf(func(p service.Pod) bool { return strings.Contains(cgroup, "/"+p.ID+"/") })
	if len(pods) == 0 {
		return ""
	}
	return pods[0].Key.String()
}

func (t tables) close() error {
	return errors.Join(t.table.Close(), t.policies.Close(), t.ports.Close())
}

// Purge removes the machine's tables of services, policies and host ports, and stops serving sites. No follower
// may run.
func Purge(cfg Config) error {
	sites.Stop(cfg.SitesSocket)
	t, err := openTables(cfg, service.NewDirectory())
	if err != nil {
		return err
	}
	return errors.Join(t.table.Purge(), t.policies.Purge(), t.ports.Purge(), t.close())
}
