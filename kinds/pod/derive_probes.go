package pod

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// deriveProbes returns [forReady.Probed], and the sidecars among those containers.
func deriveProbes(o *lifecycle.Object) (probed map[string]string, d forContainer) {
	status, containers := o.Status(), containersOf(o.Fields)
	for _, name := range containers.Keys() {
		container := containers.Get(name)
		if !slices.ContainsFunc(container.Probes().Keys(), func(p string) bool { return slices.Contains(gates, p) }) {
			continue
		}
		put(&probed, name, Generation(status, name))
		if container.Role() == host.RoleSidecar {
			put(&d.AwaitedSidecars, name, true)
		}
	}
	return probed, d
}

// withAwaited returns a pod with [forContainer], for the hash of that step's reads. Only a pod that the engine evaluates has it already.
func withAwaited(o *lifecycle.Object) *lifecycle.Object {
	if o.Derived != nil || !gated(o.Fields) {
		return o
	}

	_, d := deriveProbes(o)
	completed := *o
	completed.Derived = codec.Encode(d)
	return &completed
}

// gated reports whether any probe determines the pod's readiness. It is a fast check, since most
// pods have no probe.
func gated(f api.Fields) bool {
	for path := range f {
		if _, probe, ok := strings.Cut(path, ".probes."); ok && slices.ContainsFunc(gates, func(gate string) bool { return strings.HasPrefix(probe, gate) }) {
			return true
		}
	}
	return false
}
