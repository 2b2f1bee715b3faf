package site

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// A pod in its machine's network listens on ports of the machine. A Service declares the ones that sites may use. It takes the
// right privileged to declare one, or to lead a site to one that no Service declares.

// exposure says that a Service or a Site leads to a port of a machine.
type exposure struct {
	by, service api.Key // equal if the Service declares the port
	port        uint16
	workload    api.Key
}

func (e exposure) String() string {
	return fmt.Sprintf("%s leads to port %d of a machine, since %s has the machine's network", e.by, e.port, e.workload)
}

func hasHostNetwork(f api.Fields) bool { return slices.Contains(f.Strings("spec.host"), "network") }

// exposures returns those of a namespace's workloads after a change set.
func exposures(d *lifecycle.Draft, namespace string) (list []exposure) {
	for _, workload := range afterDraft(d, withHostNetwork, namespace, workloadKinds...) {
		for _, o := range afterDraft(d, withAnySpec, namespace, "Service") {
			if s := servicekind.Entry(o); service.Match(s.Select, workload.Fields.Map("spec.labels")) {
				list = append(list, exposuresThrough(d, s, workload.Key)...)
			}
		}
	}
	return list
}

func exposuresThrough(d *lifecycle.Draft, s service.Spec, workload api.Key) (list []exposure) {
	for _, p := range s.Ports {
		list = append(list, exposure{s.Key, s.Key, cmp.Or(p.Target, p.Port), workload})
	}
	if len(list) > 0 {
		return list // sites can use no others
	}

	for _, site := range afterDraft(d, withAnySpec, anywhere, table.Name) {
		for _, asked := range portsAsked(site, s.Key) {
			for _, p := range (service.Service{Spec: s}).ForSite(asked).Ports {
				list = append(list, exposure{site.Key, s.Key, p.Port, workload})
			}
		}
	}
	return list
}

// portsAsked returns the ports of a Service that a site names, in its routes or for authentication.
func portsAsked(site *lifecycle.Object, of api.Key) (ports []string) {
	for _, e := range ends(site.Fields) {
		if e.name == of.Name && site.Key.Namespace == of.Namespace {
			ports = append(ports, e.port)
		}
	}
	for _, at := range places(site.Fields) {
		for _, text := range asked(site.Fields, at+".auth") {
			if to := forwardOf(site.Key, text); to.Service == of.Name && to.Namespace == of.Namespace {
				ports = append(ports, to.Port)
			}
		}
	}
	return ports
}

// exposurePrivilege describes an exposure that the edit of a Site or a Service takes part in, or returns "". Every edit counts,
// since it may remove a guard or add an address.
func exposurePrivilege(d *lifecycle.Draft, r lifecycle.Edited) string {
	if r.After == nil || (r.Key.Kind != table.Name && r.Key.Kind != "Service") {
		return ""
	}
	for _, e := range exposures(d, r.Key.Namespace) {
		if e.by == r.Key || e.service == r.Key {
			return e.String()
		}
	}
	return ""
}

// earlierExposures warns of the Sites and Services that an edit turns into exposures. Their authors needed no privilege.
func earlierExposures(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	if r.Key.Kind != "Service" && !hasHostNetwork(r.After) {
		return nil
	}
	after := exposures(d, r.Key.Namespace)
	if len(after) == 0 {
		return nil
	}

	before := exposures(&lifecycle.Draft{Cluster: d.Cluster}, r.Key.Namespace)
	for _, e := range after {
		inDraft := slices.ContainsFunc(d.Edits, func(other lifecycle.Edited) bool { return other.Key == e.by })
		if !inDraft && !slices.Contains(before, e) {
			list = append(list, fmt.Sprintf("from now on, %s; delete %s if it should not", e, e.by))
		}
	}
	return list
}
