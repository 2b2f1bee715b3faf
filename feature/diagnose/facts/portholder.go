package facts

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/traffic"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// portHolder returns the pod that has a TCP port of this machine, as a host port or in the machine's network. It is zero if none is known.
func (t *Traffic) portHolder(ctx context.Context, port uint16) traffic.PortHolder {
	var declared traffic.PortHolder
	byProcess := map[string]traffic.PortHolder{}
	err := t.Containers.eachStarted(ctx, func(o *lifecycle.Object) {
		holder, status := traffic.PortHolder{Pod: o.Key.String(), Owner: pod.Owner(o), Port: port}, o.Results["container"].Outputs
		if slices.ContainsFunc(pod.HostPorts(o.Fields), func(p netstack.PodPort) bool { return p.Host == port }) {
			declared = holder
		}
		if slices.Contains(o.Fields.Strings("spec.host"), "network") {
			for _, name := range status.Keys("status.containers") {
				byProcess[fmt.Sprint(status.Int(api.Child("status.containers", name)+".pid"))] = holder
			}
		}
	})
	if err != nil {
		return traffic.PortHolder{}
	}

	for _, pid := range slices.Sorted(maps.Keys(byProcess)) {
		listeners, _ := listenersIn(filepath.Join("/proc", pid, "ns/net"), false) // the process may have ended
		if slices.ContainsFunc(listeners, func(l linux.Listener) bool { return l.At.Port() == port && hasSocket(pid, l.Inode) }) {
			return byProcess[pid]
		}
	}
	return declared
}

// hasSocket reports whether a process or one of its descendants has a socket open. Any of them may end meanwhile.
func hasSocket(pid, inode string) bool {
	descriptors, _ := filepath.Glob(filepath.Join("/proc", pid, "fd/*"))
	for _, fd := range descriptors {
		if target, _ := os.Readlink(fd); target == "socket:["+inode+"]" {
			return true
		}
	}

	children, _ := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	return slices.ContainsFunc(strings.Fields(string(children)), func(child string) bool { return hasSocket(child, inode) })
}
