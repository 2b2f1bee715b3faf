package pod

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// Forecast returns a sentence for each of the pods that a change of the cluster would move, stop or start, with the gap in its
// service. now and then are the cluster before and after that change.
func Forecast(now, then lifecycle.Cluster, pods []*lifecycle.Object) (list []string) {
	f := forecast{c: then, arrivals: map[string]lifecycle.Reservation{}, apart: map[spreadSlot]bool{}}
	var moving []*lifecycle.Object
	for _, o := range pods {
		machine, before, after := machineOf(o), displacedFor(o, now), displacedFor(o, then)
		switch {
		case o.Deleted || Finished(o, then):
		case StartedOnce(o) && maintenance.Drained(then, machine):
			list = append(list, fmt.Sprintf("%s runs to its end on %s, and the drain waits for that", o.Key, machine))
		case after == standingParked && before != after:
			list = append(list, fmt.Sprintf("%s stops until %s is resumed, since %s; --evict moves it without that data", o.Key, machine, tieOf(o)))
		case after == "" && before == standingParked:
			list = append(list, fmt.Sprintf("%s starts again on %s", o.Key, machine))
		case after == before || after == "":
		case fields.PodSpecParent(o.Fields).HasMachine():
			list = append(list, fmt.Sprintf("%s has to leave %s, and ends", o.Key, machine))
		default:
			moving = append(moving, o)
		}
	}

	obstacles := map[api.Key]string{}
	for _, o := range moving {
		obstacles[o.Key] = f.arrive(o)
	}
	for _, o := range moving {
		list = append(list, f.describe(o, obstacles[o.Key]))
	}
	return list
}

// forecast places pods one after the other.
type forecast struct {
	c lifecycle.Cluster
	// arrivals is the sum of the reservations of the pods so far, by their new machines.
	arrivals map[string]lifecycle.Reservation
	// apart says, for the new machine and the spread key of each, whether it has spec.apart.
	apart map[spreadSlot]bool
}

type spreadSlot struct{ machine, key string }

// arrive books the room for a pod, or returns why there is none.
func (f forecast) arrive(o *lifecycle.Object) (obstacle string) {
	machine, obstacle := f.place(o)
	if machine != "" {
		f.arrivals[machine] = f.arrivals[machine].Add(Reservation(o.Fields))
		f.apart[spreadSlot{machine, Kin(o.Fields)}] = fields.PodSpec(o.Fields).HasApart()
	}
	return obstacle
}

// place returns a machine that fits a pod beside the arrivals, or else the reason.
func (f forecast) place(o *lifecycle.Object) (machine, why string) {
	need, machines := demand(f.c, []*lifecycle.Object{o}, volume.Wish{Seed: o.ID, Namespace: o.Key.Namespace})
	for i := range machines {
		m := &machines[i]
		more := f.arrivals[m.Name]
		m.UsedCPU, m.UsedMemory = m.UsedCPU+more.CPU, m.UsedMemory+more.Memory
		if slices.ContainsFunc(need.Ports, func(port uint16) bool { return more.Ports[port] > 0 }) {
			refuse(&need, m.Name, sched.RefusedPort, "gets another pod with the same host port")
		}
		if f.apart[spreadSlot{m.Name, Kin(o.Fields)}] {
			refuse(&need, m.Name, refusedApart, "gets another pod of its group")
		}
	}

	p := sched.Place(need, machines)
	if p.Machine == "" {
		_, why = verdict(need, machines, p.Refusals)
	}
	return p.Machine, why
}

func (f forecast) describe(o *lifecycle.Object, obstacle string) string {
	sentence := fmt.Sprintf("%s has to leave %s", o.Key, machineOf(o))
	if dirs := TiedBy(o.Fields); len(dirs) > 0 {
		sentence += " without its data in " + finding.List(dirs)
	}
	if obstacle != "" {
		return sentence + ", but would stay there until it can move, and then have a gap: " + obstacle
	}
	if !readyOn(o, machineOf(o)) {
		return sentence + "; it is not ready now"
	}
	if why := f.whyNoStandIn(o); why != "" {
		return fmt.Sprintf("%s; it is down for its stop and its start%s, since %s", sentence, lastStart(o), why)
	}
	return sentence + "; no gap, since an additional pod is ready first"
}

// whyNoStandIn returns why no additional pod can serve while a pod moves, or "".
func (f forecast) whyNoStandIn(o *lifecycle.Object) string {
	parent, ok := deploymentOf(o, f.c)
	switch {
	case mountsSharedVolume(o):
		return "it moves with a volume, together with all pods that mount it"
	case HasVolumes(o.Fields):
		return "it moves with its volumes"
	case !ok:
		return "it belongs to no deployment"
	case len(TiedBy(o.Fields)) > 0:
		return "an additional pod would lack its data"
	case fields.PodSpec(o.Fields).OnLoss() == LossFailover:
		return "a pod with onLoss: failover never runs twice"
	case parent.Fields["spec.surge"] == "0":
		return parent.Key.String() + " has surge: 0"
	}

	if machine, _ := f.place(o); machine == "" {
		return "there is no room for an additional pod"
	}
	return ""
}

// lastStart returns a clause with the time that a pod last took to become ready, or "" if that is unknown.
func lastStart(o *lifecycle.Object) string {
	took := o.Results["ready"].Finished.Sub(o.Results["container"].Started)
	if took < 0 || took > ReadyTimeout { // one of the two steps has run again since
		return ""
	}
	return fmt.Sprintf(" (last time about %s)", max(took.Round(time.Second), time.Second))
}
