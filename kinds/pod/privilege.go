package pod

import (
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

var byHostPort = lifecycle.Index{Name: "host ports", Terms: func(o *lifecycle.Object) []string {
	if !HasHostPorts(o.Fields) && len(LoopbackPorts(o.Fields)) == 0 {
		return nil
	}
	return []string{anyHostPort}
}}

// anyHostPort is the only term of byHostPort, since a range can have thousands of ports.
const anyHostPort = "any"

// foreignPorts implements [lifecycle.Admission.Privilege] for every spec that has the fields of a pod. A pod that takes a port of
// another namespace would get that namespace's clients on its machine, at once or while its pod is stopped.
func foreignPorts(d *lifecycle.Draft, r lifecycle.Edited) string {
	added := addedPorts(HostPorts(r.Before), HostPorts(r.After))
	maps.Copy(added, addedPorts(machinePorts(r.Before), LoopbackPorts(r.After)))
	if len(added) == 0 {
		return ""
	}

	for _, kind := range []string{"Deployment", "Job", "Pod"} {
		for _, other := range byHostPort.Find(d.Cluster, kind, anyHostPort) {
			if other.Key.Namespace == r.Key.Namespace {
				continue
			}
			for _, p := range machinePorts(other.Fields) {
				if added[p.Host] {
					const format = "%s needs another host port than %d, which belongs to namespace %s"
					return fmt.Sprintf(format, r.Key, p.Host, other.Key.Namespace)
				}
			}
		}
	}
	return ""
}

// machinePorts returns the host ports of a spec, and its ports at 127.0.0.1. A host port answers there too.
func machinePorts(f api.Fields) []netstack.PodPort {
	return slices.Concat(HostPorts(f), LoopbackPorts(f))
}

func addedPorts(before, after []netstack.PodPort) map[uint16]bool {
	added := map[uint16]bool{}
	for _, p := range after {
		added[p.Host] = true
	}
	for _, p := range before {
		delete(added, p.Host)
	}
	return added
}
