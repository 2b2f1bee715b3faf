package pod

import (
	"cmp"
	"fmt"
	"path"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
	"starling.dev/starling/sched/device"
)

const fieldCDI = "spec.containers.*.cdi"

var deviceFields = []api.Field{
	{Path: fieldCDI, Type: api.TypeStrings,
		Doc: "GPUs and other devices from the CDI files of a machine. " +
			"nvidia.com/gpu=0 is one by name, nvidia.com/gpu:2 the first two of a kind, and nvidia.com/gpu=all each of them. " +
			"A kind without a vendor, as in gpu:1, means that of any one vendor, NVIDIA first. " +
			"If some devices of a kind have numbers as names, only these are counted. " +
			"The pod runs on a machine that has them, and shares them with other pods. The peer reads /etc/cdi, /var/run/cdi, and cdi " +
			"in its data directory, and notices changes within 10s."},
}

var deviceForm = lazy.Regexp(`^(/[^:]+)(?::(/[^:]+))?(?::([rwm]+))?$`)

// deviceRules checks the container at a path.
func deviceRules(f api.Fields, at string, add api.Report) {
	for _, d := range f.Strings(at + ".devices") {
		if device.Check(d) == nil {
			add(at+".devices", "%q is not a path; write cdi: [%[1]q]", d)
		} else if !deviceForm().MatchString(d) {
			add(at+".devices", "%q is not a device; write it as in /dev/kvm or /dev/sdb:/dev/disk:r", d)
		}
	}
	for _, request := range f.Strings(at + ".cdi") {
		if err := device.Check(request); err != nil {
			add(at+".cdi", "%v", err)
		}
	}
}

// devicesOf returns the devices that a container names by their paths.
func devicesOf(f api.Fields, container string) (list []host.Device) {
	for _, d := range fields.PodSpec(f).Containers().Get(container).Devices() {
		if m := deviceForm().FindStringSubmatch(d); m != nil {
			list = append(list, host.Device{Source: path.Clean(m[1]), Target: cmp.Or(m[2], m[1]), Access: cmp.Or(m[3], "rwm")})
		}
	}
	return list
}

// wantedDevices returns the paths and the CDI requests of all containers.
func wantedDevices(f api.Fields) (paths, requests []string) {
	if mentions(f, ".cdi") {
		for _, container := range fields.PodSpec(f).Containers().All() {
			requests = append(requests, container.CDI()...)
		}
	}
	return devicePaths(f), requests
}

// devicePaths returns the paths on the machine of the devices of all containers.
func devicePaths(f api.Fields) (paths []string) {
	if !mentions(f, ".devices") {
		return nil
	}

	for _, name := range fields.PodSpec(f).Containers().Keys() {
		for _, d := range devicesOf(f, name) {
			paths = append(paths, d.Source)
		}
	}
	return paths
}

// missingDevice returns a clause about the first device that a machine lacks, or "".
func missingDevice(machine *lifecycle.Object, paths, requests []string) string {
	status := machine.Select(device.FieldNodes, device.FieldCDI)
	if _, err := device.Resolve(requests, status.Strings(device.FieldCDI)); err != nil {
		return err.Error()
	}

	nodes := status.Strings(device.FieldNodes)
	for _, p := range paths {
		if device.Lacks(nodes, p) {
			return "has no device " + p
		}
	}
	return ""
}

// requireDevices refuses the machines that lack a device of a pod, unless the pod can't start anywhere else.
func requireDevices(v lifecycle.View, o *lifecycle.Object, need *sched.Need) {
	paths, requests := wantedDevices(o.Fields)
	if len(paths)+len(requests) == 0 || isAnchored(o, v.Cluster()) {
		return
	}

	for _, m := range v.Objects("Machine") {
		if why := missingDevice(m, paths, requests); why != "" {
			refuse(need, m.Key.Name, refusedDevice, why)
		}
	}
}

// unavailableDevices warns of a spec whose devices no machine has. The plan of a deployment would not show that.
func unavailableDevices(d *lifecycle.Draft, r lifecycle.Edited) (list []string) {
	paths, requests := wantedDevices(r.Given)
	if len(paths)+len(requests) == 0 {
		return nil
	}

	for _, m := range d.Cluster.Objects("Machine") {
		switch why := missingDevice(m, paths, requests); {
		case !d.Cluster.Belongs(m.Key.Name) || !Suits(m, r.Given):
		case why == "":
			return nil
		case len(list) == 0:
			list = append(list, fmt.Sprintf("%s has to wait for a machine with its devices; %s %s", r.Key, m.Key.Name, why))
		}
	}
	return list
}
