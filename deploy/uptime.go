package deploy

import (
	"cmp"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/pod"
)

const (
	// steady is how long a program without a probe has to run. It is ready even if it soon exits.
	steady = 3 * time.Second
	// spread is how long the verdict has to hold. The services and sites of all machines follow the pods meanwhile.
	spread = 100 * time.Millisecond
)

// uptimes has the time at which each run of a container was first seen. That is zero for those from before the rollout.
// The times are this computer's, whose clock may differ from those of the machines.
type uptimes map[string]time.Time

// run is one run of a container that has no probe.
type run struct {
	id string
	// program identifies the container in all pods of its workload.
	program string
}

func unprobedRuns(pods []*apiv1.ObjectState) (list []run) {
	for _, p := range pods {
		o := p.GetObject()
		spec, status := api.Fields(o.GetFields()), api.Fields(o.GetStatus())
		for _, name := range status.Keys("status.containers") {
			if status.Int(api.Child("status.containers", name)+".pid") == 0 || pod.HasGate(spec, name) || o.GetDeleting() {
				continue
			}

			workload := cmp.Or(client.ParentID(o), o.GetId())
			list = append(list, run{id: o.GetId() + pod.Generation(status, name), program: workload + name})
		}
	}
	return list
}

func (u uptimes) note(pods []*apiv1.ObjectState, now time.Time) {
	for _, r := range unprobedRuns(pods) {
		if _, isKnown := u[r.id]; !isKnown {
			u[r.id] = now
		}
	}
}

// areSteady reports whether each program that has been started without a probe has run for long enough in one of its pods.
func (u uptimes) areSteady(pods []*apiv1.ObjectState, now time.Time) bool {
	isSteady := map[string]bool{}
	for _, r := range unprobedRuns(pods) {
		if seen := u[r.id]; !seen.IsZero() {
			isSteady[r.program] = isSteady[r.program] || now.Sub(seen) >= steady
		}
	}

	for _, is := range isSteady { // the order has no effect
		if !is {
			return false
		}
	}
	return true
}
