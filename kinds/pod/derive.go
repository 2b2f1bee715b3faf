package pod

import (
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// The values of machine.standing: the state of a pod's machine, as far as it matters for the pod's
// placement.
const (
	StandingGood    = "good"
	StandingDrained = "drained"
	StandingBarred  = "barred"
	StandingSilent  = "silent"
	StandingRemoved = "removed"

	standingParked   = "parked"   // it is drained, and the pod stays there
	standingUnwanted = "unwanted" // the pod prefers another one, and has its turn
)

// derivedShutdown is the derived field that takes a pod out of its services, since its machine shuts down.
const derivedShutdown = "machine.shutdown"

// deriveFields implements [lifecycle.Kind.Derive]. It is the hottest path of the engine; see BenchmarkDerive.
func deriveFields(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	return codec.Encode(derive(o, c))
}

// derive returns the derived fields of a pod. It reads the cluster, which then calls it again when that changes.
func derive(o *lifecycle.Object, c lifecycle.Cluster) (d derived) {
	if HasVolumes(o.Fields) {
		d = deriveVolumes(o, c)
	}
	if restore := workload.RestoreOf(o, c); restore.Pending() { // it comes before a conversion
		d.Restore = restore
	}
	d.KeepsImageVolumes, d.HasShares = usesDockerDefaults(o.Fields), mountsShare(o.Fields)

	placement, isPlaced := o.Field("status.machine")
	if !isPlaced {
		d.UnmetDevices = unmetDevices(o, nil)
		return d
	}

	name := text(placement)
	d.Ended, d.Standing = Finished(o, c), StandingGood // for a pod that has finished, every machine is good
	if !d.Ended {
		d.Standing = machineStanding(o, name, c)
	}
	d.Probed, d.forContainer = deriveProbes(o)
	d.forImage = deriveImage(o, c)
	d.Pins = derivePins(o, c)

	machine, exists := c.Object(api.Key{Kind: "Machine", Name: name})
	if !exists {
		return d
	}
	d.forAddress = deriveAddress(o, machine)
	d.forAdmit = forAdmit{Capacity: capacityOf(machine), Listening: listening(machine, hostNumbers(o.Fields))}
	if !d.Ended {
		d.ShuttingDown, d.UnmetDevices = maintenance.ShutdownOf(machine).ID != 0, unmetDevices(o, machine)
	}
	return d
}

func mountsShare(spec api.Fields) bool {
	for at := range spec { // the order has no effect
		if strings.HasSuffix(at, ".share") && api.Match("spec.containers.*.mounts.*.share", at) {
			return true
		}
	}
	return false
}

// unmetDevices returns [forSchedule.UnmetDevices]. machine is nil for a pod without one.
func unmetDevices(o, machine *lifecycle.Object) []string {
	paths := devicePaths(o.Fields)
	if len(paths) == 0 || (machine != nil && missingDevice(machine, paths, nil) == "") {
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
	for _, container := range fields.PodSpec(o.Fields).Containers().Keys() {
		digest := history.Lookup(container, int64(o.Revisions.Restores), digests.SourceOf(o.Fields, container))
		if digest != "" {
			put(&d.RestoredDigests, container, digest)
		}
	}
	return d
}

func derivePins(o *lifecycle.Object, c lifecycle.Cluster) codec.Raw {
	if pins, ok := o.Fields[FieldPins]; ok {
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

// machineStanding returns the state of the pod's machine. It stays good for a pod that waits for its turn.
func machineStanding(o *lifecycle.Object, machine string, v lifecycle.Cluster) string {
	if !v.Belongs(machine) {
		return StandingRemoved
	}
	t := turnOf(o, v)
	leavesForDrain := t.reason != "" && maintenance.Drained(v, machine)
	switch {
	case !leavesForDrain && isSilent(o, machine, v):
		return StandingSilent
	case t.reason == "" || t.awaited():
		return StandingGood
	case t.reason == standingUnwanted && !t.needed: // the scheduler reads the preference itself
		return StandingGood
	}
	return t.reason
}

// isSilent reports whether a pod's machine has been silent for its grace, and a majority of the voters, when asked, agrees.
func isSilent(o *lifecycle.Object, machine string, v lifecycle.Cluster) bool {
	member := v.Member(machine)
	if member.Alive || WaitsForMachine(o.Fields) {
		return false
	}
	if due := member.Since.Add(o.Fields.Duration("spec.grace")); v.Now().Before(due) {
		v.WakeAt(due)
		return false
	}
	if !member.Silent {
		v.Ask(machine)
	}
	return member.Silent
}

// Abandoned reports whether a deleted pod no longer holds up a successor, although its silent machine has not confirmed
// that it has stopped. That takes the pod's grace, or the departure of its volumes. A pod with a lease is never abandoned,
// since its successor would get another lease.
func Abandoned(o *lifecycle.Object, v lifecycle.Cluster) bool {
	name, placed := o.Field("status.machine")
	if !o.Deleted || !placed || v.Member(text(name)).Alive {
		return false
	}
	if needs := Volumes(o.Key, o.Fields); len(needs) > 0 {
		return !slices.ContainsFunc(needs, func(n lifecycle.Need) bool {
			other, ok := v.Object(n.Key)
			return !ok || volume.In(v, other).Claim.Machine == text(name)
		})
	}
	if due := v.Member(text(name)).Since.Add(o.Fields.Duration("spec.grace")); v.Now().Before(due) {
		v.WakeAt(due)
		return false
	}
	return !WaitsForMachine(o.Fields) && o.Fields.String("spec.onLoss") != LossFailover
}

// StartedOnce reports whether a pod has used its ticket, so that it could not start anywhere else.
func StartedOnce(o *lifecycle.Object) bool {
	return o.Fields.Has(FieldTicket) && len(o.Results["container"].Outputs) > 0
}

// Finished reports whether all containers of a pod have ended and are not to be started again. On
// another machine they would be, so the pod stays where it is.
func Finished(o *lifecycle.Object, v lifecycle.Cluster) bool {
	return o.Fields.String("spec.restart") != host.RestartAlways && allExited(o.Fields, o.Results["container"].Outputs) &&
		v.Done(withAwaited(o), "container")
}

// WaitsForMachine reports whether a pod stays on its machine however long that is silent. A pod with volumes
// leaves only with them.
func WaitsForMachine(pod api.Fields) bool {
	return pod.String("spec.onLoss") == LossWait || pod.Has(FieldMachine) || HasVolumes(pod)
}

// Home returns a pod's address and the machine that has connected it. While a pod moves, that is
// the old machine until it has undone its part.
func Home(pod *lifecycle.Object) (machine string, address netip.Addr, ok bool) {
	value, given := pod.Field("status.address")
	if !given {
		return "", address, false
	}
	address, err := netip.ParseAddr(text(value))
	if r := pod.Results["network"]; r.Phase != lifecycle.PhaseNever && r.Phase != lifecycle.PhaseUndone {
		return r.Executor, address, err == nil
	}
	name, _ := pod.Field("status.machine")
	return text(name), address, err == nil
}

// Vacates returns the machine that has yet to stop or disconnect a pod that is no longer placed there, or "".
func Vacates(o *lifecycle.Object) string {
	for _, step := range [...]string{"container", "network"} {
		if r := o.Results[step]; r.Phase != lifecycle.PhaseNever && r.Phase != lifecycle.PhaseUndone && r.Executor != machineOf(o) {
			return r.Executor
		}
	}
	return ""
}
