package pod

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
)

const (
	fieldImagePort = "spec.containers.*.imagePort"
	// fieldExposed has the number of each imagePort, by container. Only the pod's machine knows the image.
	fieldExposed = "status.loops." + LoopContainer + ".exposed"
)

// exposedPorts returns the ports of the images of the running containers that ask for one.
func exposedPorts(ctx context.Context, h host.Host, spec fields.PodSpec, running []host.ContainerStatus) (map[string]int64, error) {
	ports := map[string]int64{}
	for _, s := range running {
		if spec.Containers().Get(s.Name).ImagePort() == "" {
			continue
		}

		d, err := h.Declared(ctx, s.ID)
		if err != nil {
			return nil, fmt.Errorf("read the ports of the image of container %s: %w", s.Name, err)
		}
		if port := lowestTCPPort(slices.Collect(maps.Keys(d.ExposedPorts))); port != 0 {
			ports[s.Name] = port
		}
	}
	return ports, nil
}

// lowestTCPPort returns the lowest TCP port of an image's EXPOSE, or 0.
func lowestTCPPort(exposed []string) (lowest int64) {
	for _, text := range exposed {
		port, err := strconv.ParseUint(strings.TrimSuffix(text, "/tcp"), 10, 16)
		if err == nil && port > 0 && (lowest == 0 || int64(port) < lowest) {
			lowest = int64(port)
		}
	}
	return lowest
}

// servedPorts returns the ports of [Ports], and those that come from the pod's images.
func servedPorts(f, status api.Fields) map[string]uint16 {
	all := Ports(f)
	for _, container := range status.Keys(fieldExposed) {
		if name := containersOf(f).Get(container).ImagePort(); name != "" && all[name] == 0 {
			all[name] = uint16(status.Int(api.Child(fieldExposed, container)))
		}
	}
	return all
}

// unexposed returns a notice if a running container asks for its image's port, and the image has none.
func unexposed(f, status api.Fields, container string) (notices []string) {
	runs := containerStatuses(status).Get(container).HasPID()
	if runs && containersOf(f).Get(container).ImagePort() != "" && !status.Has(api.Child(fieldExposed, container)) {
		return []string{fmt.Sprintf("the image of container %s exposes no TCP port; name the port on which it listens", container)}
	}
	return nil
}
