package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/internal/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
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

// tiedTo returns the machine on which a pod without volumes has to stay, or "". The tie ends if a person rules that machine out.
func tiedTo(o *lifecycle.Object, c lifecycle.Cluster) string {
	if len(TiedBy(o.Fields)) == 0 || HasVolumes(o.Fields) {
		return ""
	}

	name := lastHost(o, c)
	m, ok := c.Object(api.Key{Kind: "Machine", Name: name})
	if !ok || !c.Belongs(name) || !Suits(m, o.Fields) || Barred(c, o.Key.Namespace, o.Fields, name) != "" {
		return ""
	}
	if maintenance.Drained(c, name) && !maintenance.Parks(c, name, o) {
		return ""
	}
	return name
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

	status := parent.Results["pods"].Outputs
	for _, machine := range status.Keys(maintenance.FieldTies) {
		if slices.Contains(status.Strings(api.Child(maintenance.FieldTies, machine)), o.Fields[fieldSlot]) {
			return machine
		}
	}
	return ""
}

// isParkedOn reports whether a pod would stop on a machine, instead of leaving it. A pod with volumes does as they do.
func isParkedOn(o *lifecycle.Object, machine string, c lifecycle.Cluster) bool {
	if !maintenance.Parks(c, machine, o) || isAnchored(o, c) {
		return false
	}
	return tiedTo(o, c) == machine || slices.ContainsFunc(volumeKeys(o), func(key api.Key) bool {
		v, ok := c.Object(key)
		return ok && volume.In(c, v).Home() == machine && volume.Parked(c, Pods{}, v)
	})
}

// keepTied rules out all machines but that of a tied pod, and one that a person has chosen for it.
func keepTied(o *lifecycle.Object, c lifecycle.Cluster, need *sched.Need, machines []sched.Machine) {
	home := tiedTo(o, c)
	if home == "" {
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
