package policy

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// metricsPort is the name of the port at which a pod admits the readers of metrics.
const metricsPort = "metrics"

// Readers lists the readers of metrics.
type Readers struct {
	Namespaces []string
	// Ranges admit computers outside the cluster. Only a range of one address also admits a pod.
	Ranges []netip.Prefix
}

// Admissions says which clients a pod admits beside those of its own project. The zero value admits none. It is never modified.
type Admissions struct {
	// Allows lists all Allows, including those that only open.
	Allows []Allow

	readers Readers
	grants  map[string][]grant // by the namespace of the admitting pods
}

// grant is an admission for the pods of one side.
type grant struct {
	to Side
	Admission
}

// Admission is a group of clients, and the ports that they may connect to.
type Admission struct {
	// name is the same for all admissions with equal fields.
	name string
	from Side
	// ranges, if set, take the place of from.
	ranges []netip.Prefix
	ports  []Port // empty admits all ports
}

// NewAdmissions returns the admissions of a cluster. A link has the form of an Allow of the admitting namespace, but does not count
// if that is guarded.
func NewAdmissions(allows, links []Allow, readers Readers) Admissions {
	a := Admissions{Allows: allows, readers: readers, grants: map[string][]grant{}}
	for _, allow := range slices.Concat(allows, links) {
		if allow.Outside == nil && allow.From.Namespace != allow.Namespace {
			a.grants[allow.Namespace] = append(a.grants[allow.Namespace], grant{allow.To, admissionOf(allow.From, nil, allow.Ports)})
		}
	}
	return a
}

func admissionOf(from Side, ranges []netip.Prefix, ports []Port) Admission {
	name := "project." + from.Namespace
	if from.Namespace == AnyNamespace {
		name = "any"
	}
	if len(from.Labels)+len(ranges)+len(ports) > 0 {
		sum := fnv.New64a()
		fmt.Fprintf(sum, "%q %v %s", from.Labels, ranges, portsText(ports))
		name += fmt.Sprintf(".%x", sum.Sum64())
	}
	return Admission{name: name, from: from, ranges: ranges, ports: ports}
}

// Of returns all admissions of a pod, that of its own project first.
func (a Admissions) Of(p service.Pod) []Admission {
	list := []Admission{admissionOf(Side{Namespace: p.Namespace}, nil, nil)}
	for _, g := range a.grants[p.Namespace] {
		if g.to.has(p) {
			list = append(list, g.Admission)
		}
	}

	if number, has := p.Ports[metricsPort]; has {
		ports := []Port{{netstack.ProtocolTCP, number}}
		for _, namespace := range a.readers.Namespaces {
			list = append(list, admissionOf(Side{Namespace: namespace}, nil, ports))
		}
		if len(a.readers.Ranges) > 0 {
			list = append(list, admissionOf(Side{Namespace: AnyNamespace}, a.readers.Ranges, ports))
		}
	}
	return list
}

// Admits reports whether one of a pod's admissions is for a client and a port. Allows may still refuse the connection.
func Admits(admissions []Admission, from service.Pod, port Port) bool {
	return slices.ContainsFunc(admissions, func(a Admission) bool {
		return a.has(from) && (len(a.ports) == 0 || slices.Contains(a.ports, port))
	})
}

func (a Admission) has(p service.Pod) bool {
	if len(a.ranges) > 0 {
		return slices.Contains(a.ranges, netip.PrefixFrom(p.Address, p.Address.BitLen()))
	}
	return a.from.has(p)
}

// Openings returns the Allows by which a service admits the projects that its owner has named.
func Openings(s service.Spec) (list []Allow) {
	for i, project := range s.Admit {
		key := s.Key
		key.Name = fmt.Sprintf("admit.%s.%s.%d", s.Kind, s.Name, i) // no Allow has a dot in its name
		list = append(list, Allow{Key: key, From: Side{Namespace: project}, To: SideOf(s), OnlyOpens: true})
	}
	return list
}

// SideOf returns the side with the pods of a service.
func SideOf(s service.Spec) Side {
	return Side{Namespace: s.Namespace, Labels: s.Select, Parent: s.Parent}
}
