package compose

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// A service with `network_mode: host` has no ports in its pod. Its Service declares those that sites may use.

func (s *service) hasHostNetwork() bool {
	return slices.Contains(s.out.Strings("spec.host"), "network")
}

// joinHostNetwork keeps the exposed ports of such a service, and admits the networks that reach the machine in Docker.
func joinHostNetwork(s *service) {
	s.in.Expose = s.original().Expose
	if !s.separated {
		return
	}

	for _, other := range s.source.Services {
		for _, network := range networksOf(other) {
			if !s.source.Networks[network].Internal {
				allow := s.object(s.key("Allow", "host-"+s.in.Name+"--"+network), s.path)
				allow["spec.from.labels."+networkLabel(network)] = api.Str("member")
				allow["spec.to.labels."+serviceLabel] = api.Str(nameOf(s.in.Name))
			}
		}
	}
}

// declaredPorts returns the ports that [service.listen] has declared.
func (s *service) declaredPorts() []uint16 {
	if s.hasHostNetwork() {
		return servicePorts(s.Objects[s.key("Service", s.in.Name)])
	}
	return slices.Collect(maps.Values(pod.Ports(s.out)))
}

// servicePorts returns the ports in the fields of a Service.
func servicePorts(f api.Fields) (list []uint16) {
	for _, name := range f.Keys("spec.ports") {
		list = append(list, uint16(f.Int("spec.ports."+name+".port")))
	}
	return list
}
