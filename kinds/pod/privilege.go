package pod

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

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
		for _, other := range d.Cluster.Objects(kind) {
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
