package pod

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/lifecycle"
)

func roleOf(f api.Fields, container string) string {
	return f.String(api.Child("spec.containers", container) + ".role")
}

// Restart returns the restart policy of a container.
func Restart(f api.Fields, container string) string {
	switch role, policy := roleOf(f, container), f.String("spec.restart"); {
	case role == host.RoleSidecar:
		return host.RestartAlways
	case role == host.RoleInit && policy != host.RestartNever:
		return host.RestartOnFailure
	default:
		return policy
	}
}

// derivedAwaited is the group of derived fields that names the sidecars with a startup or readiness probe.
const derivedAwaited = "awaited"

// awaits reports whether the containers after a sidecar have to wait for its probes.
func awaits(ctx context.Context, h stephost.Host, in lifecycle.Inputs, s host.ContainerStatus) bool {
	return in.Fields.Has(api.Child(derivedAwaited, s.Name)) && !h.Passes(ctx, in.ID, s.Name, generation(s.ID, int64(s.PID)))
}

// initializing returns the first init container that has not ended, or "".
func initializing(f api.Fields) string {
	for _, name := range f.Keys("spec.containers") {
		if roleOf(f, name) == host.RoleInit && !f.Has(api.Child("status.containers", name)+".exit") {
			return name
		}
	}
	return ""
}

func roleRules(f api.Fields, containers []string, add api.Report) {
	if len(containers) > 0 && !slices.ContainsFunc(containers, func(name string) bool { return roleOf(f, name) == "" }) {
		add("spec.containers", "a pod needs a container without a role")
	}
	for _, name := range containers {
		if at := api.Child("spec.containers", name) + ".probes"; roleOf(f, name) == host.RoleInit && len(f.Keys(at)) > 0 {
			add(at, "an init container has no probes; its exit code decides")
		}
	}
}
