package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/sched/device"
)

// devices converts devices, gpus, the reservations of devices, and runtime: nvidia. It needs the container's variables.
func (s *service) devices() {
	var paths, requests []string
	for d := range s.items("devices", &s.in.Devices) {
		source := take(&d.Source)
		target, permissions := cmp.Or(take(&d.Target), source), cmp.Or(take(&d.Permissions), "rwm")

		switch isName := device.Check(source) == nil; {
		case isName && target == source:
			requests = append(requests, source)
		case isName: // the loader has split a name such as nvidia.com/gpu=0:1
			requests = append(requests, source+":"+target)
		default:
			paths = append(paths, source+":"+target+":"+permissions)
		}
	}

	for r := range s.items("gpus", &s.in.Gpus) {
		r.Capabilities = append(r.Capabilities, "gpu")
		requests = append(requests, deviceRequests(s.place, "gpus", takeRequest(r))...)
	}
	if reserved := s.in.Deploy.Resources.Reservations; reserved != nil {
		const field = "deploy.resources.reservations.devices"
		for r := range s.items(field, &reserved.Devices) {
			requests = append(requests, deviceRequests(s.place, field, takeRequest(r))...)
		}
	}

	hasRuntime := accept(&s.in.Runtime, "nvidia")
	if hasRuntime && len(requests) == 0 {
		requests = visibleGPUs(s.place, s.out)
	}

	s.set(app+"devices", api.List(paths...))
	s.set(app+"cdi", api.List(unique(requests)...))
}

// takeRequest takes the keys that choose devices.
func takeRequest(r *types.DeviceRequest) types.DeviceRequest {
	return types.DeviceRequest{Capabilities: take(&r.Capabilities), Driver: take(&r.Driver), Count: take(&r.Count), IDs: take(&r.IDs)}
}

// visibleGPUs returns the requests for the GPUs that NVIDIA's runtime would give a container.
func visibleGPUs(at place, f api.Fields) []string {
	const variable = app + "env.NVIDIA_VISIBLE_DEVICES"
	names := f.String(variable)
	if !f.Has(variable) { // images for GPUs set it to all
		names = device.All
	}
	if slices.Contains([]string{"", "none", "void"}, names) {
		return nil
	}
	return deviceRequests(at, "runtime", types.DeviceRequest{Driver: "nvidia", IDs: []string{names}})
}

// deviceKind returns the CDI kind that a request of Docker means, or "".
func deviceKind(r types.DeviceRequest) string {
	needs := func(names ...string) bool {
		return slices.ContainsFunc(r.Capabilities, func(c string) bool { return slices.Contains(names, c) })
	}

	switch {
	case r.Driver == "nvidia", r.Driver == "" && needs("nvidia", "compute", "utility", "video", "graphics"):
		return device.NvidiaGPU
	case r.Driver == "amd":
		return "amd.com/gpu"
	case r.Driver == "" && needs("gpu"):
		return "gpu"
	}
	return ""
}

// deviceRequests converts a request of Docker, or omits it.
func deviceRequests(at place, field string, r types.DeviceRequest) (list []string) {
	switch kind := deviceKind(r); {
	case len(r.IDs) > 0:
		for id := range strings.SplitSeq(strings.Join(r.IDs, ","), ",") {
			id = strings.TrimSpace(id)
			if !strings.Contains(id, "=") {
				id = kind + "=" + id
			}
			list = append(list, id)
		}
	case r.Count > 0:
		list = []string{fmt.Sprint(kind, ":", r.Count)}
	case r.Count < 0:
		list = []string{kind + "=" + device.All}
	}

	if slices.ContainsFunc(list, func(request string) bool { return device.Check(request) != nil }) {
		at.omit(field, "its driver or its IDs name no CDI device; write the device as in `devices: [vendor.com/class=name]`")
		return nil
	}
	return list
}
