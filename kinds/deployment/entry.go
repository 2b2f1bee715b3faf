package deployment

import (
	"maps"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// Entry returns the service that a deployment is for its pods, in the form that machines use. It has
// the ports of the containers.
func Entry(o *lifecycle.Object) service.Spec {
	s := service.Spec{Key: o.Key, Parent: o.Key.String(), PodNames: podset.Key(o.Key, o.ID, "").Name}
	// After a rollback, a pod of the failed revision may stay until the others are ready. Sites should then skip it if it fails.
	s.Judged = fields.DeploymentSpec(o.Fields).RollbackOnErrors() && !statusOf(o).Trial().HasFailure()
	s.Next = statusOf(o).Loops().Deployment().Next()
	s.Admit = o.Fields.Strings(servicekind.FieldAdmit)
	ports, taken := pod.Ports(o.Fields), map[uint16]bool{}
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		port := ports[name]
		if taken[port] {
			continue
		}
		taken[port] = true
		for _, protocol := range []string{netstack.ProtocolTCP, netstack.ProtocolUDP} {
			s.Ports = append(s.Ports, service.Port{Name: name, Protocol: protocol, Port: port})
		}
	}
	if len(ports) > 0 {
		s.Address, _ = netip.ParseAddr(fields.DeploymentStatus(o.Results["address"].Outputs).Address())
		s.ID, s.Alias = o.ID, alias.Of(o)
	}
	return s
}

func hasPorts(f api.Fields) bool { return len(pod.Ports(f)) > 0 }
