package pod

import (
	"cmp"
	"maps"
	"net/netip"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
)

// deriveFields implements [lifecycle.Kind.Derive]. It is the hottest path of the engine; see BenchmarkDerive.
func deriveFields(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	d := derive(o, c)
	flat := codec.Encode(d)
	if d.KeepsImageVolumes {
		maps.Copy(flat, codec.Encode(deriveImageVolume(o, c)))
	}
	return flat
}

// derive returns the derived fields of a pod. It reads the cluster, which then calls it again when that changes.
func derive(o *lifecycle.Object, c lifecycle.Cluster) (d derived) {
	has := rareFieldsOf(o.Fields)

	needs := Volumes(o.Key, o.Fields)
	imageVolume, needsImageVolume := neededImageVolume(o, c)
	if needsImageVolume {
		needs = append(needs, lifecycle.Need{Key: imageVolume})
	}
	if len(needs) > 0 {
		d = deriveVolumes(o, needs, c)
	}
	if restore := workload.RestoreOf(o, c); restore.Pending() { // it comes before a conversion
		d.Restore = restore
	}

	d.KeepsImageVolumes = needsImageVolume || mayHaveImageDirectories(o) || (has.defaults && usesDockerDefaults(o.Fields))
	d.HasShares = has.share
	var devices []string
	if has.devices {
		devices = devicePaths(o.Fields)
	}

	placement, isPlaced := o.Field("status.machine")
	if !isPlaced {
		d.UnmetDevices = devices
		return d
	}

	name := text(placement)
	d.Ended, d.Standing = Finished(o, c), StandingGood // for a pod that has finished, every machine is good
	if !d.Ended {
		d.Standing = machineStanding(o, name, c)
	}
	if has.probes && gated(o.Fields) {
		d.Probed, d.forContainer = deriveProbes(o)
	}
	d.forImage = deriveImage(o, c)
	d.Pins = derivePins(o, c)
	if d.Pins != "" {
		d.referringWords = deriveWords(o.Fields)
	}

	machine, exists := c.Object(api.Key{Kind: "Machine", Name: name})
	if !exists {
		return d
	}
	d.forAddress = deriveAddress(o, machine)
	d.Capacity = capacityOf(machine)
	if has.hostPorts {
		d.Listening = listening(machine, hostNumbers(o.Fields))
	}
	if !d.Ended {
		d.ShuttingDown, d.UnmetDevices = maintenance.ShutdownOf(machine).ID != 0, unmetDevices(devices, machine)
	}
	return d
}

// rareFields says which of some fields a spec may have. Most have none, and one pass over the paths shows that.
type rareFields struct{ defaults, devices, share, probes, hostPorts bool }

func rareFieldsOf(spec api.Fields) (has rareFields) {
	for path := range spec { // the order has no effect
		inContainer, ok := strings.CutPrefix(path, "spec.containers.")
		if !ok {
			continue
		}
		has.defaults = has.defaults || strings.HasSuffix(inContainer, ".defaults")
		has.devices = has.devices || strings.HasSuffix(inContainer, ".devices")
		has.share = has.share || (strings.HasSuffix(inContainer, ".share") && api.Match("*.mounts.*.share", inContainer))
		has.probes = has.probes || strings.Contains(inContainer, ".probes.")
		has.hostPorts = has.hostPorts || strings.Contains(inContainer, ".hostPorts.")
	}
	has.hostPorts = has.hostPorts || fields.PodSpecNetwork(spec).HasPortRanges()
	return has
}

// unmetDevices returns the paths of a pod's devices, unless its machine has them all.
func unmetDevices(paths []string, machine *lifecycle.Object) []string {
	if len(paths) == 0 || missingDevice(machine, paths, nil) == "" {
		return nil
	}
	return paths
}

func deriveImage(o *lifecycle.Object, c lifecycle.Cluster) forImage {
	d := forImage{FollowsUpdates: fields.PodLifecycle(o.Fields).Restart() != 0 && followsUpdates(o, c)}
	if o.Revisions.Restores == 0 {
		return d
	}

	history := digests.Read(o.Results["image"].Outputs, LoopImage)
	for _, container := range containersOf(o.Fields).Keys() {
		digest := history.Lookup(container, int64(o.Revisions.Restores), digests.SourceOf(o.Fields, container))
		if digest != "" {
			put(&d.RestoredDigests, container, digest)
		}
	}
	return d
}

func derivePins(o *lifecycle.Object, c lifecycle.Cluster) codec.Raw {
	if pins := cmp.Or(o.Fields[FieldPins], o.Fields[FieldOneOffPins]); pins != "" {
		return codec.Raw(pins)
	}
	return codec.Raw(Pins(o.Key.Namespace, o.Fields, c))
}

func deriveAddress(o, machine *lifecycle.Object) forAddress {
	d := forAddress{Prefix: podPrefix(machine), Delegated: rawField(machine, "status.delegated")}
	if d.Delegated != "" {
		d.Allocated = rawField(o, cloudAddress)
	}
	return d
}

func capacityOf(machine *lifecycle.Object) capacity {
	total := fields.MachineStatusCapacity(machine.Select("status.capacity.cpu", "status.capacity.memory"))
	kept := fields.MachineSpec(machine.Fields).Reserve()
	return capacity{CPU: codec.Some(codec.CPU(total.CPU() - kept.CPU())), Memory: codec.Some(codec.Bytes(total.Memory() - kept.Memory()))}
}

// rawField returns a field of an object, whichever step has written it.
func rawField(o *lifecycle.Object, path string) codec.Raw {
	value, _ := o.Field(path)
	return codec.Raw(value)
}

// text decodes a field's value as a string.
func text[T ~string](value T) string { return api.Fields{"": string(value)}.String("") }

// podPrefix returns the prefix from which a machine's pods get their addresses: that of the LAN in
// mode lan, and otherwise the machine's own.
func podPrefix(m *lifecycle.Object) codec.Raw {
	if lan := rawField(m, "status.lan"); lan != "" {
		return lan
	}
	return rawField(m, "status.prefix")
}

// IsAtHome reports whether an address is in the prefix of a machine's pods. The other machines then
// need no separate route for it.
func IsAtHome(m *lifecycle.Object, a netip.Addr) bool {
	p, err := netip.ParsePrefix(text(podPrefix(m)))
	return err == nil && p.Contains(a)
}
