package pod

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/lookup"
	"starling.dev/starling/lifecycle"
)

var byHostPort = lookup.Index{Name: "host ports", Terms: func(o *lifecycle.Object) []string {
	if !HasHostPorts(o.Fields) {
		return nil
	}
	return []string{anyHostPort}
}}

// anyHostPort is the only term of byHostPort, since a range can have thousands of ports.
const anyHostPort = "any"

// foreignPorts implements [lifecycle.Admission.Privilege] for every spec that has the fields of a pod. A pod that takes a host port
// of another namespace would get that namespace's clients on its machine.
func foreignPorts(d *lifecycle.Draft, r lifecycle.Edited) string {
	added := hostPortSet(r.After)
	for port := range hostPortSet(r.Before) {
		delete(added, port)
	}
	if len(added) == 0 {
		return ""
	}

	for _, kind := range []string{"Deployment", "Job", "Pod"} {
		for _, other := range byHostPort.Find(d.Cluster, kind, anyHostPort) {
			if other.Key.Namespace == r.Key.Namespace {
				continue
			}
			for _, p := range HostPorts(other.Fields) {
				if added[p.Host] {
					const format = "%s needs another host port than %d, which belongs to namespace %s"
					return fmt.Sprintf(format, r.Key, p.Host, other.Key.Namespace)
				}
			}
		}
	}
	return ""
}

func hostPortSet(f api.Fields) map[uint16]bool {
	set := map[uint16]bool{}
	for _, p := range HostPorts(f) {
		set[p.Host] = true
	}
	return set
}
