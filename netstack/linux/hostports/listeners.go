package hostports

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/prometheus/procfs"

	"starling.dev/starling/netstack/linux"
)

// Listeners returns which of the ports are in use by programs of the machine, on addresses to which
// host ports apply. The values describe the programs: "nginx (pid 812)", or "pod/web" for one in the machine's network.
func (t *Table) Listeners(ports []uint16) (map[uint16]string, error) {
	if len(ports) == 0 {
		return nil, nil
	}
	listening, err := linux.Listening(t.local.fd)
	if err != nil {
		return nil, err
	}
	by := map[uint16]string{}
	for _, l := range listening {
		if port := l.At.Port(); by[port] == "" && slices.Contains(ports, port) && t.concerns(l.At.Addr()) {
			by[port] = t.holder(l.Inode)
		}
	}
	return by, nil
}

// concerns reports whether a host port would hide a listener at the address.
func (t *Table) concerns(a netip.Addr) bool { return !a.IsLoopback() && !t.cfg.Cluster.Contains(a) }

// holder describes the pod or the program that has a socket open.
func (t *Table) holder(inode string) string {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		if open, _ := p.FileDescriptorTargets(); !slices.Contains(open, "socket:["+inode+"]") {
			continue
		}
		if pod := t.podOf(p); pod != "" {
			return pod
		}

		name, err := p.Comm()
		if err != nil {
			continue // the process has just ended
		}
		return fmt.Sprintf("%s (pid %d)", name, p.PID)
	}
	return "another program"
}

// podOf returns the pod that a process belongs to, or "".
func (t *Table) podOf(p procfs.Proc) string {
	if t.PodOf == nil {
		return ""
	}

	groups, _ := p.Cgroups() // the process may have ended
	for _, group := range groups {
		if pod := t.PodOf(group.Path); pod != "" {
			return pod
		}
	}
	return ""
}
