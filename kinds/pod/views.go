package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
)

// This file has short ways to the typed accessors of a pod's spec and status.

type (
	containerView = fields.PodSpecContainer
	mountView     = fields.PodSpecContainerMount
)

func containersOf(spec api.Fields) fields.Map[containerView] {
	return fields.PodSpec(spec).Containers()
}

// containerStatuses returns the containers of a status, or of the outputs of the step container.
func containerStatuses(status api.Fields) fields.Map[fields.PodStatusContainer] {
	return fields.PodStatus(status).Containers()
}

// reported returns the part of a pod's status that the step container has written.
func reported(o *lifecycle.Object) fields.PodStatus {
	return fields.PodStatus(o.Results["container"].Outputs)
}

// containerPath and mountPath return paths in a spec. They serve for messages, and for hashes of a field's JSON text.
func containerPath(container string) string { return api.Child("spec.containers", container) }

func mountPath(container, mount string) string {
	return api.Child(containerPath(container)+".mounts", mount)
}
