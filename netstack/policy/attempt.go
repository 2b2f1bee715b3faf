package policy

import (
	"net/netip"
	"slices"

	"starling.dev/starling/netstack/service"
)

// Attempt is a connection that has failed.
type Attempt struct {
	From, To netip.Addr
	Port     Port
	// Repeated says that it has failed more than once.
	Repeated bool
	// Outside says that the limit on a pod's connections to the outside has refused it. To may be an IPv4 address then.
	Outside bool
	// Fenced is like Outside, for the fence of a fork. To may also be in the cluster.
	Fenced bool
}

// Refusing returns the guarded namespaces of two pods that have no Allow for a connection between them, the client's first.
func Refusing(allows []Allow, from, to service.Pod, port Port) (namespaces []string) {
	for _, namespace := range slices.Compact([]string{from.Namespace, to.Namespace}) {
		guarded, permitted := false, false
		for _, a := range allows {
			if a.Namespace == namespace && a.Outside == nil {
				guarded = true
				permitted = permitted || a.permits(from, to, port)
			}
		}
		if guarded && !permitted {
			namespaces = append(namespaces, namespace)
		}
	}
	return namespaces
}

func (a Allow) permits(from, to service.Pod, port Port) bool {
	return a.From.has(from) && a.To.has(to) && a.opens(port)
}

func (a Allow) opens(port Port) bool { return len(a.Ports) == 0 || slices.Contains(a.Ports, port) }
