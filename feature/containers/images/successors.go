package images

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/sched"
)

// This file says which machines stand by for a pod.

const (
	// shortGrace is the longest grace that asks for a quick replacement. The default is longer.
	shortGrace = 9 * time.Second
	// successors is how many machines stand by for a pod without volumes. The scheduler's first choice is not enough, since the other
	// pods of the lost machine change its scores.
	successors = 3
)

const termUrgent = "urgent"

// byUrgency lists the pods without volumes that are to be replaced quickly.
var byUrgency = lifecycle.Index{Name: "quick replacement", Terms: func(o *lifecycle.Object) []string {
	isShort := o.Fields.Has("spec.grace") && o.Fields.Duration("spec.grace") <= shortGrace
	failsOver := o.Fields.String("spec.onLoss") == pod.LossFailover
	if (isShort || failsOver) && !pod.WaitsForMachine(o.Fields) {
		return []string{termUrgent}
	}
	return nil
}}

// StandbyImages returns the images of the pods that this machine would take if theirs were lost, and those that
// rollouts are about to give its own pods.
func (p *Puller) StandbyImages(ctx context.Context) (refs []string, err error) {
	var pods []api.Key
	err = p.Core.Query(ctx, func(c *peer.Core) {
		pods = urgentPods(c.Cluster(nil), c.Self().Name)
		refs = upcomingImages(c.Cluster(nil), c.Here())
	})
	if err != nil {
		return nil, err
	}

	for _, key := range pods { // each has its own query, so that the core does other work in between
		err := p.Core.Query(ctx, func(c *peer.Core) { refs = append(refs, standbyImages(c.Cluster(nil), key, c.Self().Name)...) })
		if err != nil {
			return nil, err
		}
	}

	slices.Sort(refs)
	return slices.Compact(refs), nil
}

// urgentPods returns the pods that a machine may have to stand by for.
func urgentPods(c lifecycle.Cluster, machine string) (keys []api.Key) {
	for _, o := range byUrgency.Find(c, "Pod", termUrgent) {
		keys = append(keys, o.Key)
	}

	for _, o := range c.Objects("Volume") {
		if !failsOverTo(c, o.Key, machine) {
			continue
		}
		for _, user := range (pod.Pods{}).Users(c, o.Key) {
			keys = append(keys, user.Pod.Key)
		}
	}
	return keys
}

// failsOverTo reports whether a volume fails over, and a machine has or gets its data.
func failsOverTo(c lifecycle.Cluster, key api.Key, machine string) bool {
	o, ok := c.Object(key)
	if !ok || o.Deleted {
		return false
	}
	v := volume.In(c, o)
	return v.Claim.Leased && v.Wants(machine)
}

// standbyImages returns the images of an urgent pod, if a machine is one of its successors.
func standbyImages(c lifecycle.Cluster, key api.Key, machine string) []string {
	o, ok := c.Object(key)
	if !ok || o.Deleted || pod.StartedOnce(o) || o.Fields.String("lifecycle.target") == api.TargetStopped {
		return nil
	}

	current := lifecycle.OutlineOf(o).Machine
	if current == machine || !isSuccessor(c, o, current, machine) {
		return nil
	}
	for _, user := range (pod.Pods{}).Users(onlyUser{c, o}, key) {
		return user.Images
	}
	return nil
}

// isSuccessor reports whether a machine is among the first that a pod would go to without its current one.
func isSuccessor(c lifecycle.Cluster, o *lifecycle.Object, current, machine string) bool {
	need, fitting, _ := pod.Room(c, []*lifecycle.Object{o}, "")
	if !slices.ContainsFunc(fitting, func(m sched.Machine) bool { return m.Name == machine }) {
		return false
	}

	if pod.HasVolumes(o.Fields) {
		lacks := func(v lifecycle.Need) bool { return !failsOverTo(c, v.Key, machine) }
		return !slices.ContainsFunc(pod.Volumes(o.Key, o.Fields), lacks)
	}

	need.ID, need.Parent = o.ID, o.Fields.String("spec.parent.id") // as the scheduler sets them
	ruledOut := current
	for range successors {
		need.Refused[ruledOut] = "is lost"
		ruledOut = sched.Place(need, fitting).Machine
		if ruledOut == machine {
			return true
		}
	}
	return false
}

type cluster = lifecycle.Cluster

// onlyUser is a cluster in which one pod uses everything. [pod.Pods.Users] then describes that pod, with the images that can be trusted.
type onlyUser struct {
	cluster
	pod *lifecycle.Object
}

func (c onlyUser) Users(api.Key) []*lifecycle.Object { return []*lifecycle.Object{c.pod} }
