package pod

import (
	"cmp"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/sched"
)

// FieldOneOff names, in the pod of a one-off command, the machine that has the command's connection.
const FieldOneOff = api.OneOffPath

// OneOffInfix is part of the names of the pod and the secrets of a one-off command.
const OneOffInfix = "-run-"

// FieldOneOffPins replaces [FieldPins] in a one-off pod, since only a loop may write that.
const FieldOneOffPins = "spec.oneOffPins"

var oneOffFields = []api.Field{
	{Path: FieldOneOff, Type: api.TypeString,
		Doc: "Marks the pod of `peer run --like`, and names the machine that took that command. The pod is deleted when the command " +
			"or its connection ends, when that machine has been silent for 30s, or when the pod has to leave its own machine. Its " +
			"container waits instead of running its program, and keeps the configs and secrets that it has started with. At a stop, " +
			"the command gets SIGTERM and stop.grace, unless it shares the machine's processes. No Service selects the pod, and it " +
			"neither moves a volume nor keeps one from moving."},
	{Path: FieldOneOffPins, Type: api.TypeStrings,
		Doc: "The versions of the configs and secrets of a one-off pod. `peer run --like` copies them from spec.parent.pins of the " +
			"app's pod, which has earlier ones after a failed rollout."},
}

// IsOneOff reports whether a spec is that of the pod of a one-off command.
func IsOneOff(f api.Fields) bool { return fields.PodSpec(f).HasOneOff() }

// OneOff describes the pod of a one-off command.
type OneOff struct {
	// Model is a pod of the app, which need not exist. Spec is its spec, and Machine its machine or "".
	Model   api.Key
	Spec    api.Fields
	Machine string
	// Container is the only container that the pod gets. The others might serve visitors, or migrate data.
	Container string
	// Volumes keeps the mounts through which the container can change the app's data.
	Volumes bool
	// Holder is the value of [FieldOneOff].
	Holder string
}

// servingFields are the patterns of the fields that a one-off pod lacks: those by which a pod serves, has an identity, is kept
// running, or waits for others.
var servingFields = []string{
	"spec.containers.*.ports", "spec.containers.*.hostPorts", "spec.containers.*.loopbackPorts", fieldImagePort,
	"spec.containers.*.probes", "spec.containers.*.postStart", "spec.containers.*.preStop", "spec.containers.*.onChange",
	"spec.containers.*.role", "spec.containers.*.reaper", "spec.containers.*.stdin",
	"spec.network.publish", FieldPortRanges, FieldProtocols, "spec.network.interfaces", "spec.network.routes", "spec.hostname",
	"spec.spread", fieldApart, dependsOn, whenStarted, bindsTo, fieldMaxRestarts, FieldSleep, "spec.stop", "spec.volumes", api.ParentPath,
}

// Fields returns the pod's spec, and the paths in the container whose data it lacks. It fails if the container would be less
// confined without the others.
func (o OneOff) Fields() (spec api.Fields, unmounted []string, fault *api.Error) {
	if other := o.networkGuard(); other != "" {
		const format = "container %s may route or filter the traffic of container %s, and a one-off pod would lack it; use `peer exec`"
		return nil, nil, api.Errorf(api.Invalid, format, other, o.Container)
	}

	spec = api.Fields{}
	for path, value := range o.Spec { // the order has no effect
		ofOther := api.Below(path, "spec.containers") && !api.Below(path, containerPath(o.Container))
		serves := slices.ContainsFunc(servingFields, func(pattern string) bool { return api.Covers(pattern, path) })
		if api.Below(path, "spec") && !ofOther && !serves {
			spec[path] = value
		}
	}
	spec[FieldOneOff], spec["spec.restart"] = api.Str(o.Holder), api.Str(host.RestartNever)
	spec["spec.stop.signal"] = api.Str("SIGTERM") // and not the image's, since its program doesn't run
	if pins, ok := o.Spec[FieldPins]; ok {
		spec[FieldOneOffPins] = pins
	}

	for name, m := range containersOf(o.Spec).Get(o.Container).Mounts().All() {
		if !o.mount(spec, name, m) {
			unmounted = append(unmounted, m.Path())
		}
	}
	if !HasVolumes(spec) { // with volumes, it needs the same leases as their other users
		delete(spec, "spec.onLoss")
	}
	return spec, unmounted, nil
}

// networkGuard returns another container that can change the pod's network, as a VPN does, or "".
func (o OneOff) networkGuard() string {
	for name, c := range containersOf(o.Spec).All() {
		added := c.Security().Add()
		if name != o.Container && (c.Security().Privileged() || slices.Contains(added, "NET_ADMIN") || slices.Contains(added, "ALL")) {
			return name
		}
	}
	return ""
}

// mount adapts a mount of the model in spec. It reports whether the container still gets the mount's data.
func (o OneOff) mount(spec api.Fields, name string, m mountView) bool {
	at := mountPath(o.Container, name)
	isVolume := !hasOnlyValues(m) && !m.HasTmpfs() && !m.HasShare() && !m.HasMachine()
	holdsData := isVolume || m.HasShare() || (m.HasMachine() && !m.Readonly())

	switch {
	case holdsData && !o.Volumes && mountSource(m) != "": // the files that would be copied into the volume remain
		delete(spec, at+".volume")
		delete(spec, at+".fromImage")
	case holdsData && !o.Volumes:
		maps.DeleteFunc(spec, func(path, _ string) bool { return api.Below(path, at) })
	case isVolume:
		spec[at+".volume"] = api.Str(mountedVolume(o.Model, o.Spec, name, m).Name)
	case m.HasMachine() && o.Machine != "" && !isHarmless(spec, at+".machine"): // other machines have other files there
		only := api.Child("spec.require", sched.LabelHostname)
		spec[only] = cmp.Or(spec[only], api.Str(o.Machine))
	}
	return o.Volumes || !holdsData
}
