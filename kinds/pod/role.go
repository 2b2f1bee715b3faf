package pod

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
)

func roleOf(f api.Fields, container string) string { return containersOf(f).Get(container).Role() }

// Restart returns the restart policy of a container.
func Restart(f api.Fields, container string) string {
	return restartPolicy(roleOf(f, container), fields.PodSpec(f).Restart())
}

// restartPolicy returns the restart policy of a container with a role, given that of its pod.
func restartPolicy(role, ofPod string) string {
	switch {
	case role == host.RoleSidecar:
		return host.RestartAlways
	case role == host.RoleInit && ofPod != host.RestartNever && ofPod != host.RestartOnInterruption:
		return host.RestartOnFailure
	}
	return ofPod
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
