package pod

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// The pod of a deployment leaves a working machine only in its turn. Package maintenance defines the terms.

// Move is a planned move of a pod, as its deployment sees it.
type Move struct {
	// Displacement names the machine and the reason. A turn is valid for one displacement.
	Displacement string
	From         string
	// InService means that the machine has ready containers of the pod, of whichever spec.
	InService bool
	// Blocked means that the pod or one of its volumes has tried to move, and can't.
	Blocked bool
	// Declined means that the pod has had its turn, and stays, since it does not fit the machine that it prefers.
	Declined bool
}

// MoveOf returns the move of a deployment's pod, if it needs a turn for one. The pod must have its derived fields.
func MoveOf(o *lifecycle.Object, c lifecycle.Cluster) (Move, bool) {
	t := turnOf(o, c)
	if !t.needed {
		return Move{}, false
	}

	m := Move{Displacement: t.displacement, From: machineOf(o), InService: readyOn(o, machineOf(o))}
	m.Declined = derivedOf[forSchedule](o).Standing == standingUnwanted && c.Done(o, "schedule")
	keys := volumeKeys(o)
	if image, ok := imageVolumeOf(o, c); ok {
		keys = append(keys, image.Key)
	}
	m.Blocked = o.Results["schedule"].Phase == lifecycle.PhaseFailed || slices.ContainsFunc(keys, func(key api.Key) bool {
		v, ok := c.Object(key)
		return ok && (v.Results["schedule"].Phase == lifecycle.PhaseFailed || v.Results["send"].Phase == lifecycle.PhaseFailed)
	})
	return m, true
}

// turn says whether a pod should leave its machine, and whether it may.
type turn struct {
	reason       string // a standing; "" if the pod is not displaced
	displacement string
	needed       bool
	given        bool // only if needed
}

func (t turn) awaited() bool { return t.needed && !t.given }

// turnOf returns the state of a pod's turn. A plan shows the end of a move, so each pod has its turn there.
func turnOf(o *lifecycle.Object, c lifecycle.Cluster) turn {
	t := turn{reason: displacedFor(o, c)}
	if t.reason == "" || t.reason == standingParked || o.Deleted || fields.PodSpecParent(o.Fields).HasMachine() || mountsSharedVolume(o) {
		return t
	}
	parent, ok := deploymentOf(o, c)
	if !ok || !givesTurns(parent) || maintenance.SilentFor(c, c.Member(machineOf(o)), hearingTime, false) {
		return t
	}
	c.Follow(api.Key{Kind: "Machine"})

	held, _ := parent.Field(api.Child(maintenance.FieldTurns, o.Fields[fieldSlot]))
	t.displacement = machineOf(o) + " " + t.reason
	t.needed, t.given = true, c.IsPlan() || text(held) == t.displacement
	return t
}

// hearingTime is how long a peer that has just started may take to hear from the other machines. A pod needs a turn until its machine
// has been silent for that long.
const hearingTime = 5 * time.Second

// displacedFor returns the standing for which a pod should no longer run on its machine, or "".
func displacedFor(o *lifecycle.Object, c lifecycle.Cluster) string {
	machine, preferred := machineOf(o), fields.PodLifecycle(o.Fields)
	switch {
	case machine == "" || isAnchored(o, c):
		return ""
	case Barred(c, o.Key.Namespace, o.Fields, machine) != "":
		return StandingBarred
	case isParkedOn(o, machine, c):
		return standingParked
	case maintenance.Drained(c, machine):
		return StandingDrained
	case preferred.HasMachine() && preferred.Machine() != machine && !HasVolumes(o.Fields):
		return standingUnwanted
	}
	return ""
}

// mountsSharedVolume reports whether a pod mounts a volume by its name. All its siblings do, too, so they can only move together.
func mountsSharedVolume(o *lifecycle.Object) bool {
	return slices.ContainsFunc(Volumes(o.Key, o.Fields), func(n lifecycle.Need) bool { return n.Fields == nil })
}

func belongsToDeployment(spec api.Fields) bool {
	return strings.HasPrefix(fields.PodSpecParent(spec).Object(), "deployment/")
}

// deploymentOf returns the live deployment that has made a pod.
func deploymentOf(o *lifecycle.Object, c lifecycle.Cluster) (*lifecycle.Object, bool) {
	name := fields.PodSpecParent(o.Fields).Object()
	key := api.Key{Kind: "Deployment", Namespace: o.Key.Namespace, Name: name[strings.LastIndex(name, "/")+1:]}
	if key.String() != name {
		return nil, false
	}
	parent, ok := c.Object(key)
	return parent, ok && !parent.Deleted && parent.ID == fields.PodSpecParent(o.Fields).ID()
}

// givesTurns reports whether a deployment records its decisions. One that can't write a pod doesn't, and must not hold up a drain.
func givesTurns(deployment *lifecycle.Object) bool {
	r := deployment.Results["pods"]
	return r.Phase != lifecycle.PhaseFailed || r.Code == api.RolledBack
}

// Turn implements [volume.Turns].
func (Pods) Turn(c lifecycle.Cluster, o *lifecycle.Object) (needed, given bool) {
	t := turnOf(o, c)
	return t.needed, t.given
}

// standIns returns the machines of the additional pods of a pod's deployment, while the pod has its turn.
func standIns(o *lifecycle.Object, c lifecycle.Cluster) (machines []string) {
	if !turnOf(o, c).given {
		return nil
	}

	parent, _ := deploymentOf(o, c)
	replicas := replicasOf(parent)
	for _, sibling := range c.Children(parent, "deployment") {
		if s := sibling.Object; s.Key != o.Key && fields.PodSpecParent(s.Fields).Slot() >= replicas {
			machines = append(machines, machineOf(s))
		}
	}
	return machines
}

// discountStandIns keeps the additional pods from affecting how a pod is spread, since they end after its move.
func discountStandIns(o *lifecycle.Object, c lifecycle.Cluster, machines []sched.Machine) {
	for _, name := range standIns(o, c) {
		for i, m := range machines {
			if m.Name == name {
				machines[i].Siblings, machines[i].Kin = max(m.Siblings-1, 0), max(m.Kin-1, 0)
			}
		}
	}
}
