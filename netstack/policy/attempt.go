package policy

import (
	"net/netip"
	"slices"

	"starling.dev/starling/netstack/service"
)

// Connections holds a machine's observations of connections, and the rules in force.
type Connections struct {
	// Refused lists those that the policies have refused, and Reset those of its pods that got a reset.
	Refused, Reset []Attempt
	// Exempted includes those that only the exemption of a project has admitted.
	Exempted   []Attempt
	Admissions Admissions
}

// Attempt is a connection that has failed, or that would have without an exemption.
type Attempt struct {
	From, To netip.Addr
	Port     Port
	// Repeated says that it has failed more than once.
	Repeated bool
	// Outside says that the limit on a pod's connections to the outside has refused it. To may be an IPv4 address then.
	Outside bool
	// Fenced is like Outside, for the fence of a fork. To may also be in the cluster.
	Fenced bool
	// Metadata is like Outside, for the [MetadataRanges].
	Metadata bool
}

// Refusing returns the guarded namespaces of two pods that have no Allow for a connection between them, the client's first.
func Refusing(allows []Allow, from, to service.Pod, port Port) (namespaces []string) {
	for _, namespace := range slices.Compact([]string{from.Namespace, to.Namespace}) {
		guarded, permitted := false, false
		for _, a := range allows {
			if a.Namespace == namespace && a.Outside == nil {
				guarded = guarded || a.Guards()
				permitted = permitted || a.Permits(from, to, port)
			}
		}
		if guarded && !permitted {
			namespaces = append(namespaces, namespace)
		}
	}
	return namespaces
}

// Permits reports whether an Allow between pods names a connection.
func (a Allow) Permits(from, to service.Pod, port Port) bool {
	return a.From.has(from) && a.To.has(to) && a.opens(port)
}

func (a Allow) opens(port Port) bool { return len(a.Ports) == 0 || slices.Contains(a.Ports, port) }
