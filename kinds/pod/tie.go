package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// A machine's own directory never moves, so a pod that keeps data there stays, too. Package maintenance defines the terms.

// Parked reports whether a pod should be stopped until its drained machine is resumed.
func Parked(o *lifecycle.Object) bool { return maintenance.Parked(o) }

// TiedBy returns the directories that tie the pods of a spec to their machines: those that they write to, if they have onLoss: wait.
// If the spec says so and names one machine, those that they read count too, since another pod may write them.
func TiedBy(f api.Fields) (dirs []string) {
	spec := fields.PodSpec(f)
	waits := spec.OnLoss() == LossWait || (!spec.HasOnLoss() && HasVolumes(f))
	if !waits || spec.Parent().HasTicket() || spec.Parent().HasMachine() || fields.DeploymentSpec(f).PerMachine() {
		return nil
	}

	dirs = machineDirectories(f, false)
	if len(dirs) == 0 && spec.HasOnLoss() && f.Has(api.Child("spec.require", sched.LabelHostname)) {
		return machineDirectories(f, true)
	}
	return dirs
}

// machineDirectories returns the paths of the machine that a spec mounts for writing, or else those that it mounts read-only.
func machineDirectories(f api.Fields, readOnly bool) (dirs []string) {
	for path := range f { // sorted below
		mount, ok := strings.CutSuffix(path, ".machine")
		if ok && api.Match("spec.containers.*.mounts.*", mount) && f.Bool(mount+".readonly") == readOnly {
			dirs = append(dirs, f.String(path))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// Ties implements [volume.Ties]. A deployment counts, too, since it has no pods while it is stopped.
func (Pods) Ties(c lifecycle.Cluster, key api.Key) bool {
	return slices.ContainsFunc(c.Users(key), func(o *lifecycle.Object) bool {
		r := o.Results["pods"]
		replicas := fields.DeploymentStatus(r.Outputs).Replicas()
		isStopped := r.Phase != lifecycle.PhaseNever && replicas == 0 // an earlier release has left no ties
		hasRun := o.Results["container"].Executor != "" || isStopped || len(r.Outputs.Keys(maintenance.FieldTies)) > 0
		return !o.Deleted && o.Key.Kind != "Job" && !IsOneOff(o.Fields) && hasRun && len(TiedBy(o.Fields)) > 0
	})
}

// SharesMachine reports whether the pods of a spec belong on one machine, since they are tied and don't ask for several.
func SharesMachine(f api.Fields) bool {
	return len(TiedBy(f)) > 0 && !HasVolumes(f) && !WantsSeveralMachines(f)
}

// WantsSeveralMachines reports whether a spec puts its pods on different machines, so that each means the paths of its own.
func WantsSeveralMachines(f api.Fields) bool {
	return fields.DeploymentSpec(f).PerMachine() || f.Has(fieldApart) || f.Has("spec.spread")
}

// tiedTo returns the machine on which a pod without volumes has to stay, or "". That is its last one, or else that of its siblings.
func tiedTo(o *lifecycle.Object, c lifecycle.Cluster) string {
	if len(TiedBy(o.Fields)) == 0 || HasVolumes(o.Fields) {
		return ""
	}
	if name := lastHost(o, c); tieHolds(o, c, name) {
		return name
	}

	if parent, ok := deploymentOf(o, c); ok {
		return CommonMachine(o, parent, c)
	}
	return ""
}

// tieHolds reports whether a pod's tie to a machine still counts. It ends if a person rules that machine out.
func tieHolds(o *lifecycle.Object, c lifecycle.Cluster, name string) bool {
	m, ok := c.Object(api.Key{Kind: "Machine", Name: name})
	if !ok || !c.Belongs(name) || !Suits(m, o.Fields) || Barred(c, o.Key.Namespace, o.Fields, name) != "" {
		return false
	}
	return !maintenance.Drained(c, name) || maintenance.Parks(c, name)
}

// CommonMachine returns the machine that has the files of a deployment's pods, and so gets each further one, such as o. That may also be
// the deployment itself. It returns "" if there are no such files, or if the pods have written on several machines.
func CommonMachine(o, deployment *lifecycle.Object, c lifecycle.Cluster) string {
	if !SharesMachine(o.Fields) {
		return ""
	}

	var homes []string
	for _, status := range tieRecords(deployment, c) {
		for _, name := range TiedMachines(status) {
			if !slices.Contains(homes, name) && tieHolds(o, c, name) {
				homes = append(homes, name)
			}
		}
	}
	if len(homes) != 1 || level.Behind(c, level.Retention) != "" { // an earlier release would wait for a surge pod with a host port
		return ""
	}
	return homes[0]
}

// lastHost returns the machine that last ran a pod, or an earlier pod of its slot; "" if none has.
func lastHost(o *lifecycle.Object, c lifecycle.Cluster) string {
	if machine := o.Results["container"].Executor; machine != "" {
		return machine
	}
	parent, ok := deploymentOf(o, c)
	if !ok {
		return ""
	}

	for _, status := range tieRecords(parent, c) {
		for _, machine := range TiedMachines(status) {
			if slices.Contains(status.Strings(api.Child(maintenance.FieldTies, machine)), o.Fields[fieldSlot]) {
				return machine
			}
		}
	}
	return ""
}

// tieRecords returns the statuses that have the ties of a deployment, its own first. Directories outlast a deletion, so the ties of
// its deleted namesake count until it has its own. They go on counting if they are to several machines, since slots start one by one.
func tieRecords(deployment *lifecycle.Object, c lifecycle.Cluster) []api.Fields {
	own := deployment.Results["pods"].Outputs
	earlier := c.DeletedOutputs(deployment.Key, "pods")
	i := slices.IndexFunc(earlier, func(status api.Fields) bool { return len(TiedMachines(status)) > 0 })
	if i >= 0 && (len(TiedMachines(own)) == 0 || len(TiedMachines(earlier[i])) > 1) {
		return []api.Fields{own, earlier[i]}
	}
	return []api.Fields{own}
}

// isParkedOn reports whether a pod would stop on a machine, instead of leaving it. A pod with volumes does as they do.
func isParkedOn(o *lifecycle.Object, machine string, c lifecycle.Cluster) bool {
	if !maintenance.Parks(c, machine) || isAnchored(o, c) {
		return false
	}
	return tiedTo(o, c) == machine || slices.ContainsFunc(volumeKeys(o), func(key api.Key) bool {
		v, ok := c.Object(key)
		return ok && volume.In(c, v).Home() == machine && volume.Parked(c, Pods{}, v)
	})
}

// keepTied rules out all machines but that of a tied pod, and one that a person has chosen for it. Until one of them has
// run, siblings seek each other.
func keepTied(o *lifecycle.Object, c lifecycle.Cluster, need *sched.Need, machines []sched.Machine) {
	home := tiedTo(o, c)
	if home == "" {
		need.Together = SharesMachine(o.Fields)
		return
	}

	need.Previous = home
	for i, m := range machines {
		if m.Name == home {
			machines[i].Standing = "ready" // the pod waits there while it is drained or silent
		} else if m.Name != need.Prefer {
			refuse(need, m.Name, sched.RefusedData, fmt.Sprintf("lacks the data in %s of %s", finding.List(TiedBy(o.Fields)), home))
		}
	}
}

// tieOf returns a clause that says why a pod stays on its drained machine.
func tieOf(o *lifecycle.Object) string {
	if dirs := TiedBy(o.Fields); len(dirs) > 0 {
		return "it uses " + finding.List(dirs) + " there"
	}
	return "it shares a volume with a pod that writes to a directory there"
}

// WhileParked returns the finding of a parked pod.
func WhileParked(o *lifecycle.Object) finding.Finding {
	machine := machineOf(o)
	return finding.Finding{
		Code: stoppedForDrain, Severity: finding.Warning, Machine: machine, Intended: true,
		Sentence: fmt.Sprintf("%s is stopped while %s is drained, since %s", o.Key, machine, tieOf(o)),
		Remedy: finding.Run("%s starts it again. `peer machine drain "+machine+" --evict` moves it without that data.",
			"peer machine resume "+machine),
	}
}
