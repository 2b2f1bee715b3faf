package oci

import (
	"fmt"
	"slices"

	"starling.dev/starling/kinds/host"
)

// APISockets keeps the sockets through which pods call the API.
type APISockets interface {
	// Open returns the directory with a pod's socket for a role. It is the same directory until Remove.
	Open(podID, role string) (dir string, err error)
	// Remove closes and deletes all sockets of a pod, if it has any.
	Remove(podID string) error
}

// withAPISocket returns the specs with a mount of the pod's socket, if the pod has access. It mounts the directory, since the socket
// itself is replaced when the peer restarts. Each role has its own directory, so a new role replaces the containers.
func withAPISocket(sockets APISockets, pod host.PodSandbox, specs []host.ContainerSpec) ([]host.ContainerSpec, error) {
	if pod.Access == "" {
		return specs, nil
	}
	if sockets == nil {
		return nil, fmt.Errorf("pod %s has access to the API, and the runtime has no Config.APISockets", pod.Name)
	}

	dir, err := sockets.Open(pod.ID, pod.Access)
	if err != nil {
		return nil, err
	}

	specs = slices.Clone(specs)
	for i := range specs {
		specs[i].Mounts = append(slices.Clone(specs[i].Mounts), host.Mount{Source: dir, Target: host.APIDir, ReadOnly: true})
	}
	return specs, nil
}

// removeAPISockets removes the sockets of a pod. sockets may be nil.
func removeAPISockets(sockets APISockets, podID string) error {
	if sockets == nil {
		return nil
	}
	return sockets.Remove(podID)
}
