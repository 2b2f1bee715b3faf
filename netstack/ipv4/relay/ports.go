package relay

import (
	"slices"

	"starling.dev/starling/netstack/linux"
)

// Reachable returns the ports at which the listeners of a pod can be reached from outside, sorted. A port for IPv4 alone counts only
// while the pod's relay runs.
func Reachable(all []linux.Listener) (ports []uint16) {
	relayed := slices.ContainsFunc(all, func(l linux.Listener) bool { return l.At == At })

	for _, l := range all {
		if a := l.At.Addr(); !a.IsLoopback() && (a.Is6() || relayed) {
			ports = append(ports, l.At.Port())
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
