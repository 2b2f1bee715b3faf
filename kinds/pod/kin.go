package pod

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/lookup"
	"starling.dev/starling/internal/spec/stepview"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

const (
	// fieldApart names a group of pods that never share a machine.
	fieldApart = "spec.apart"
	// admittedApart is the group for which the pod's machine has admitted it.
	admittedApart = "status.loops.admission.apart"
	fieldParent   = "spec.parent.object"
	fieldSlot     = "spec.parent.slot"
)

// Kin returns a key for the pods of a spec. Pods with the same key should not fail together. The key is their group of
// spec.apart, or else their images, in any version. It is "" for pods that run on every machine, or only once.
func Kin(f api.Fields) string {
	if f.Has(FieldMachine) || f.Has(FieldTicket) || f.Bool("spec.perMachine") {
		return ""
	}
	if group := f.String(fieldApart); group != "" {
		return "apart:" + group
	}
	var images []string
	for _, name := range f.Keys("spec.containers") {
		image, _, _ := strings.Cut(f.String(api.Child("spec.containers", name)+".image"), "@")
		if tag := strings.LastIndexByte(image, ':'); tag > strings.LastIndexByte(image, '/') {
			image = image[:tag]
		}
		images = append(images, image)
	}
	slices.Sort(images)
	return strings.Join(slices.Compact(images), " ")
}

// peek returns the whole pod that a step decides on. Fields that the step doesn't read, such as images, move no pod.
func peek(v lifecycle.View, pod api.Key) (*lifecycle.Object, bool) {
	return stepview.Peek(v.Cluster(), pod)
}

// countKin tells the scheduler where the kin of a pod are. The pod may also be a deployment, with the slot of a pod to come.
// If all its kin are its siblings, the scheduler knows enough.
func countKin(v lifecycle.View, pod *lifecycle.Object, need *sched.Need, machines []sched.Machine) {
	kin := sched.Kin{Seed: Kin(pod.Fields)}
	owner, owners, on := cmp.Or(pod.Fields.String(fieldParent), pod.Key.String()), 0, map[string]int{}
	for _, o := range stepview.Kin(v.Cluster(), pod.Key.Namespace, kin.Seed) {
		if o.Key != pod.Key {
			on[machineOf(o)]++
		}
		if o.Fields.Has(fieldParent) || o.Fields.String("lifecycle.target") == api.TargetStopped {
			continue
		}
		if o.Key.String() == owner {
			kin.Rank = kin.Total + int(pod.Fields.Int("spec.parent.slot"))
		} else {
			owners++
		}
		if o.Fields.Has("spec.replicas") {
			kin.Total += int(o.Fields.Int("spec.replicas"))
		} else {
			kin.Total++
		}
	}
	if owners == 0 {
		return
	}
	kin.Seed = pod.Key.Namespace + "/" + kin.Seed
	need.Kin = kin
	for i := range machines {
		machines[i].Kin = on[machines[i].Name]
	}
}

func machineOf(o *lifecycle.Object) string {
	name, _ := o.Field("status.machine")
	return text(name)
}

// byApart lists the pods that are not deleted by their group of spec.apart, as NAMESPACE/GROUP.
var byApart = lookup.Index{Name: "apart", Terms: func(o *lifecycle.Object) []string {
	if group := o.Fields.String(fieldApart); group != "" && !o.Deleted {
		return []string{o.Key.Namespace + "/" + group}
	}
	return nil
}}

// rivals returns the other placed pods of a pod's group of spec.apart.
func rivals(v lifecycle.View, pod api.Key, group string) []*lifecycle.Object {
	if group == "" {
		return nil
	}
	return slices.DeleteFunc(byApart.Find(v, "Pod", pod.Namespace+"/"+group), func(o *lifecycle.Object) bool {
		return o.Key == pod || machineOf(o) == "" || Finished(o, v.Cluster())
	})
}

// admittedOn returns the machine that has admitted a pod as the only one of its group, or "".
func admittedOn(o *lifecycle.Object) string {
	status := o.Select(admittedApart, "status.admission.machine")
	if machine := machineOf(o); status[admittedApart] == o.Fields[fieldApart] && status.String("status.admission.machine") == machine {
		return machine
	}
	return ""
}

// keepApart refuses the machines that have another pod of the pod's group. If two pods are on one machine, the one that
// the machine has admitted stays, or else the first by name.
func keepApart(v lifecycle.View, pod *lifecycle.Object, need *sched.Need) {
	for _, o := range rivals(v, pod.Key, pod.Fields.String(fieldApart)) {
		machine := machineOf(o)
		yields := machine != machineOf(pod) || admittedOn(o) != "" || (admittedOn(pod) == "" && o.Key.Compare(pod.Key) < 0)
		if machine != "" && yields {
			refuse(need, machine, refusedApart, apartFrom(o))
		}
	}
}

// apartHere returns why this machine can't admit a pod beside the others of its group, or "".
func apartHere(v lifecycle.View, in lifecycle.Inputs) string {
	for _, o := range rivals(v, in.Key, in.Fields.String(fieldApart)) {
		if admittedOn(o) == in.Machine {
			return apartFrom(o)
		}
	}
	return ""
}

func apartFrom(o *lifecycle.Object) string {
	return fmt.Sprintf("runs %s, and the pods with apart: %s need a machine each", o.Key, o.Fields.String(fieldApart))
}
