package portrelay

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// maxPorts limits the relayed ports of one pod, since a media server may open thousands.
const maxPorts = 256

// hostLinks returns the links from the addresses of pods in the machine's network to their own listeners.
func (r *Relays) hostLinks(pods []*lifecycle.Object, listeners []linux.Listener) (links []link) {
	if len(pods) == 0 {
		return nil
	}
	r.sockets.update(pods, listeners, time.Now())

	for _, o := range pods {
		path := r.cfg.Namespace(o.ID)
		entry, _ := r.cfg.Directory.Pod(o.Key)
		var namespace unix.Stat_t
		if err := unix.Stat(path, &namespace); err != nil || !entry.Address.IsValid() {
			continue // the pod is just coming or leaving
		}

		own := slices.DeleteFunc(slices.Clone(listeners), func(l linux.Listener) bool { return r.sockets.pods[l.Inode] != o.ID })
		for _, l := range targets(own, r.cfg.Machine) {
			links = append(links, link{path, namespace.Ino, l.Protocol, netip.AddrPortFrom(entry.Address, l.At.Port()), l.At})
		}
	}
	return links
}

// targets returns one listener for each protocol and port, with the address to connect to. That is never one of the loopback, whose
// clients programs trust, and whose listeners are private.
func targets(listeners []linux.Listener, machine netip.Addr) (list []linux.Listener) {
	slices.SortFunc(listeners, func(a, b linux.Listener) int {
		return cmp.Or(cmp.Compare(a.Protocol, b.Protocol), cmp.Compare(a.At.Port(), b.At.Port()), a.At.Compare(b.At))
	})
	for _, l := range listeners {
		switch l.At.Addr() {
		case netip.IPv4Unspecified():
			l.At = netip.AddrPortFrom(netstack.MachineIPv4, l.At.Port())
		case netip.IPv6Unspecified():
			l.At = netip.AddrPortFrom(machine, l.At.Port())
		}
		if l.At.Addr().IsGlobalUnicast() {
			list = append(list, l)
		}
	}

	list = slices.CompactFunc(list, func(a, b linux.Listener) bool { return a.Protocol == b.Protocol && a.At.Port() == b.At.Port() })
	return list[:min(len(list), maxPorts)]
}

// rescanAfter is how long a socket counts as that of no pod. A search can miss one that a process is passing to its child.
const rescanAfter = 10 * time.Second

// socketOwners remembers which pods have the machine's listeners open. The zero value is ready for use.
type socketOwners struct {
	pods    map[string]string // IDs by inode; "" for another program
	scanned time.Time
}

// update searches the processes of some pods if a listener is new.
func (s *socketOwners) update(pods []*lifecycle.Object, listeners []linux.Listener, now time.Time) {
	isNew := func(l linux.Listener) bool {
		_, known := s.pods[l.Inode]
		return !known
	}
	if !slices.ContainsFunc(listeners, isNew) && now.Sub(s.scanned) < rescanAfter {
		return
	}

	files, owners := openFiles(pods), map[string]string{}
	for _, l := range listeners {
		owners[l.Inode] = cmp.Or(s.pods[l.Inode], files["socket:["+l.Inode+"]"])
	}
	s.pods, s.scanned = owners, now
}

// openFiles returns the IDs of pods by the files that their processes have open. It ignores errors, since processes end at any time.
func openFiles(pods []*lifecycle.Object) map[string]string {
	files := map[string]string{}
	processes, _ := procfs.AllProcs()
	for _, process := range processes {
		groups, _ := process.Cgroups()
		for _, o := range pods {
			if !slices.ContainsFunc(groups, func(g procfs.Cgroup) bool { return strings.Contains(g.Path, "/"+o.ID+"/") }) {
				continue
			}
			open, _ := process.FileDescriptorTargets()
			for _, file := range open {
				files[file] = o.ID
			}
		}
	}
	return files
}
