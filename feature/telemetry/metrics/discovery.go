package metrics

import (
	"cmp"
	"net/netip"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// group is an item of an answer to Prometheus' http_sd.
type group struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// machineGroups returns the machines whose port is open, also the silent ones. A pod gets their addresses inside the cluster, at which
// it arrives with its own.
func machineGroups(list []*lifecycle.Object, forPod bool) []group {
	groups := []group{} // Prometheus refuses null
	for _, o := range list {
		settings, open := machine.MetricsOf(o.Fields)
		status := o.Select("status.address", "status.prefix")
		address, _ := netip.ParseAddr(status.String("status.address"))
		if prefix, err := netip.ParsePrefix(status.String("status.prefix")); forPod && err == nil && prefix.Addr().Is6() {
			address = netstack.MachineAddress(prefix)
		}
		if !open || !address.IsValid() {
			continue
		}

		labels := map[string]string{"instance": o.Key.Name}
		for _, name := range o.Fields.Keys("spec.labels") {
			labels[metaLabel(name)] = o.Fields.String(api.Child("spec.labels", name))
		}
		groups = append(groups, group{[]string{netip.AddrPortFrom(address.WithZone(""), settings.Port).String()}, labels})
	}
	return groups
}

// podGroups returns the running pods that have a port of a name, in one namespace or in all. It leaves out those that may sleep,
// which scrapes would keep awake.
func podGroups(list []service.Pod, portName, namespace string) []group {
	groups := []group{}
	for _, p := range list {
		port, has := p.Ports[portName]
		if !has || !p.Running || p.Sleeps || !p.Address.IsValid() || (namespace != "" && p.Namespace != namespace) {
			continue
		}

		parent, _ := kinds.Catalog().KeyFromString(p.Parent) // a single pod has none
		labels := map[string]string{
			"instance": p.Namespace + "/" + p.Name, "machine": p.Machine, "namespace": p.Namespace,
			"workload": cmp.Or(parent.Name, p.Name), "pod": p.Name,
		}
		for name, value := range p.Labels {
			labels[metaLabel(name)] = value
		}
		groups = append(groups, group{[]string{netip.AddrPortFrom(p.Address, port).String()}, labels})
	}
	return groups
}

// metaLabel returns the name under which relabeling rules see a label of an object.
func metaLabel(name string) string {
	return "__meta_starling_label_" + strings.Map(func(r rune) rune {
		if (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') {
			return r
		}
		return '_'
	}, name)
}
