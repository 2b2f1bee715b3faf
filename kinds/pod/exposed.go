package pod

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/internal/machine/stephost"
	"starling.dev/starling/lifecycle"
)

const (
	fieldImagePort = "spec.containers.*.imagePort"
	// fieldExposed has the number of each imagePort, by container. Only the pod's machine knows the image.
	fieldExposed = "status.loops." + LoopContainer + ".exposed"
)

func imagePort(f api.Fields, container string) string {
	return f.String(api.Child("spec.containers", container) + ".imagePort")
}

// reportExposed adds the ports of the images of the containers that ask for one.
func reportExposed(ctx context.Context, h stephost.Host, f api.Fields, statuses []host.ContainerStatus, out lifecycle.Outputs) error {
	for _, s := range statuses {
		if s.Exited || imagePort(f, s.Name) == "" {
			continue
		}

		d, err := h.Declared(ctx, s.ID)
		if err != nil {
			return fmt.Errorf("read the ports of the image of container %s: %w", s.Name, err)
		}

		var ports []int64
		for text := range d.ExposedPorts { // the order has no effect
			if port, err := strconv.ParseUint(strings.TrimSuffix(text, "/tcp"), 10, 16); err == nil && port > 0 {
				ports = append(ports, int64(port))
			}
		}
		if len(ports) > 0 {
			out[api.Child(fieldExposed, s.Name)] = api.Int(slices.Min(ports))
		}
	}
	return nil
}

// servedPorts returns the ports of [Ports], and those that come from the pod's images.
func servedPorts(f, status api.Fields) map[string]uint16 {
	all := Ports(f)
	for _, container := range status.Keys(fieldExposed) {
		if name := imagePort(f, container); name != "" && all[name] == 0 {
			all[name] = uint16(status.Int(api.Child(fieldExposed, container)))
		}
	}
	return all
}

// unexposed returns a notice if a running container asks for its image's port, and the image has none.
func unexposed(f, status api.Fields, container string) (notices []string) {
	runs := status.Has(api.Child("status.containers", container) + ".pid")
	if runs && imagePort(f, container) != "" && !status.Has(api.Child(fieldExposed, container)) {
		return []string{fmt.Sprintf("the image of container %s exposes no TCP port; name the port on which it listens", container)}
	}
	return nil
}
