package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// This file has both forms of anti-affinity: pods with one spread key prefer different machines, and those of spec.apart need them.

const (
	// fieldApart names a group of pods that never share a machine.
	fieldApart = "spec.apart"
	// admittedApart is the group for which the pod's machine has admitted it.
	admittedApart = "status.loops.admission.apart"
	fieldParent   = "spec.parent.object"
	fieldSlot     = "spec.parent.slot"
)

// Kin returns the spread key of the pods of a spec. Pods with the same key should not fail together. The key is their group of
// spec.apart, or else their images, in any version. It is "" for pods that run on every machine, or only once.
func Kin(f api.Fields) string {
	spec := fields.PodSpec(f)
	if spec.Parent().HasMachine() || spec.Parent().HasTicket() || fields.DeploymentSpec(f).PerMachine() {
		return ""
	}
	if group := spec.Apart(); group != "" {
		return "apart:" + group
	}

	var images []string
	for _, container := range spec.Containers().All() {
		image, _, _ := strings.Cut(container.Image(), "@")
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
	return v.Cluster().Peek(pod)
}

// countSpreadGroup tells the scheduler where the other pods with a pod's spread key are. The pod may also be a deployment, with the
// slot of a pod to come. If all of them are its siblings, the scheduler knows enough.
func countSpreadGroup(v lifecycle.View, pod *lifecycle.Object, need *sched.Need, machines []sched.Machine) {
	key := Kin(pod.Fields)
	group := sched.Kin{Seed: pod.Key.Namespace + "/" + key}
	owner, hasOtherOwners, podsOn := Owner(pod), false, map[string]int{}
	for _, o := range v.Cluster().Kin(pod.Key.Namespace, key) {
		if o.Key != pod.Key {
			podsOn[machineOf(o)]++
		}
		if fields.PodSpecParent(o.Fields).HasObject() || fields.PodLifecycle(o.Fields).Target() == api.TargetStopped {
			continue
		}

		if o.Key.String() == owner {
			group.Rank = group.Total + int(fields.PodSpecParent(pod.Fields).Slot())
		} else {
			hasOtherOwners = true
		}
		if spec := fields.DeploymentSpec(o.Fields); spec.HasReplicas() {
			group.Total += int(spec.Replicas())
		} else {
			group.Total++
		}
	}
	if !hasOtherOwners {
		return
	}

	need.Kin = group
	for i := range machines {
		machines[i].Kin = podsOn[machines[i].Name]
	}
}

func machineOf(o *lifecycle.Object) string {
	name, _ := o.Field("status.machine")
	return text(name)
}

// byApart lists the pods that are not deleted by their group of spec.apart, as NAMESPACE/GROUP.
var byApart = lifecycle.Index{Name: "apart", Terms: func(o *lifecycle.Object) []string {
	if group := fields.PodSpec(o.Fields).Apart(); group != "" && !o.Deleted {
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
	if machine := machineOf(o); status[admittedApart] == o.Fields[fieldApart] && fields.PodStatusAdmission(status).Machine() == machine {
		return machine
	}
	return ""
}

// keepApart refuses the machines that have another pod of the pod's group. If two pods are on one machine, the one that
// the machine has admitted stays, or else the first by name.
func keepApart(v lifecycle.View, pod *lifecycle.Object, need *sched.Need) {
	for _, o := range rivals(v, pod.Key, fields.PodSpec(pod.Fields).Apart()) {
		machine := machineOf(o)
		yields := machine != machineOf(pod) || admittedOn(o) != "" || (admittedOn(pod) == "" && o.Key.Compare(pod.Key) < 0)
		if machine != "" && yields {
			refuse(need, machine, refusedApart, apartFrom(o))
		}
	}
}

// apartOn returns why a machine can't admit a pod beside the others of its group, or "".
func apartOn(v lifecycle.View, machine string, pod api.Key, group string) string {
	for _, o := range rivals(v, pod, group) {
		if admittedOn(o) == machine {
			return apartFrom(o)
		}
	}
	return ""
}

func apartFrom(o *lifecycle.Object) string {
	return fmt.Sprintf("runs %s, and the pods with apart: %s need a machine each", o.Key, fields.PodSpec(o.Fields).Apart())
}
