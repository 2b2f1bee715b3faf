package pod

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
)

// This file translates a pod's spec for the runtime.

// sandbox returns the shared settings of a pod's containers. machine is the address of its machine.
func sandbox(pod api.Key, id string, r containerReads, machine netip.Addr) host.PodSandbox {
	spec := r.Spec
	s := host.PodSandbox{
		ID: id, Namespace: pod.Namespace, Name: pod.Name, Hostname: cmp.Or(spec.Hostname(), pod.Name),
		Hosts:  hostsFile(r, pod.Name, machine),
		Alias:  r.Alias.Value,
		NetNS:  r.NetNS,
		Stop:   host.StopSpec{Signal: spec.Stop().Signal(), Grace: spec.Stop().Grace()},
		Rerun:  string(r.Rerun),
		Access: spec.Access(),
		// The pod uses its own machine as its name server.
		Resolv: netstack.Resolv(machine, pod.Namespace),
	}
	if r.Alias.Present {
		s.Resolv = netstack.ResolvWithoutSearch(machine)
	}
	if shares(api.Fields(spec), "network") {
		s.NetNS, s.Resolv = "", ""
	}
	if spec.MachineNames() {
		s.MachineNames, s.Hostname = true, spec.Hostname()
	}
	return s
}

// containerSpecs returns the containers, sorted by name. They lack their mounts, and the variables with references.
func containerSpecs(r containerReads) (specs []host.ContainerSpec) {
	for _, name := range r.Spec.Containers().Keys() {
		specs = append(specs, containerSpec(r.Spec, name, r.Images[name]))
	}
	return specs
}

func containerSpec(spec fields.PodSpec, name, digest string) host.ContainerSpec {
	c := spec.Containers().Get(name)
	limits, reserved := c.Resources(), c.Resources().Reserve()
	s := host.ContainerSpec{
		Name: name, Image: c.Image(), Digest: digest, Runtime: spec.Runtime(), Isolation: isolation(spec, name),
		Command: c.Command(), Args: c.Args(), SkipEntrypoint: c.SkipEntrypoint(), WorkDir: c.Workdir(), User: c.User(),
		Role: c.Role(), Restart: restartPolicy(c.Role(), spec.Restart()), MaxRestarts: uint32(spec.MaxRestarts()),
		CPU: limits.CPU(), Memory: limits.Memory(), Processes: limits.Processes(), Logs: limits.Logs(), Disk: limits.Disk(),
		ReservedCPU: reserved.CPU(), ReservedMemory: reserved.Memory(),
		Env: map[string]string{}, Ports: map[string]uint16{},
	}
	s.PostStart, s.PreStop = hooksOf(c)

	for variable, text := range c.Env().All() {
		if len(references(text)) == 0 {
			s.Env[variable] = expand(text, nil)
		}
	}
	for port, number := range c.Ports().All() {
		s.Ports[port] = uint16(number)
	}
	return s
}

func sortMounts(list []host.Mount) {
	slices.SortFunc(list, func(a, b host.Mount) int { return strings.Compare(a.Target, b.Target) })
}
