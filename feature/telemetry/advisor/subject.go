package advisor

import (
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// warmUp is how long after its start a container's processor use may be that of the start.
const warmUp = 30 * time.Second

// subject is a deployment that needs measurements, as the core has it at the beginning of a round.
type subject struct {
	key api.Key
	id  string

	scale    deployment.Scale // zero if it has none
	replicas int64
	pods     []pod
	routed   bool // a site leads to its pods
	isolated bool // this machine may be cut off

	trial deployment.Trial // zero unless failed requests can end one
	sides sides
}

// sides describes the pods of the two revisions of a trial.
type sides struct {
	newestReady, previousReady bool
	// previous holds the numbers by which pods name the previous revision.
	previous []int64
}

type pod struct {
	key     api.Key
	machine string // "" while it has none
	ready   bool
	warm    bool // it is ready, and its start is over
}

// subjects returns the deployments that this machine executes, and that need measurements.
func subjects(c *peer.Core, now time.Time) (list []subject) {
	routed := sync.OnceValue(func() map[api.Key]bool { return routedDeployments(c.Cluster(nil)) })
	for _, o := range c.Objects("Deployment") {
		scale, scales := deployment.ScaleOf(o.Fields)
		trial, judged := deployment.TrialByErrors(o, now)
		if (!scales && !judged) || o.Deleted || !executes(c, o) {
			continue
		}

		s := subject{key: o.Key, id: o.ID, trial: trial, replicas: deployment.Scaled(o)}
		cluster := c.Cluster(nil)
		s.routed, s.isolated = routed()[o.Key], deployment.Isolated(cluster)
		if scales && s.replicas > 0 {
			s.scale, s.pods = scale, podsOf(cluster, o, now)
		}
		if judged {
			s.sides = sidesOf(cluster, o, trial)
		}
		list = append(list, s)
	}
	return list
}

func executes(c *peer.Core, o *lifecycle.Object) bool {
	seen, _ := c.See(o.Key)
	step, _ := seen.Eval.Step(deployment.StepPods)
	return step.Machine == c.Self().Name && seen.Eval.Goal == api.TargetReady
}

func podsOf(c lifecycle.Cluster, o *lifecycle.Object, now time.Time) (list []pod) {
	for _, child := range c.Children(o, deployment.LoopDeployment) {
		status := child.Object.Status()
		starting := slices.ContainsFunc(status.Keys("status.containers"), func(name string) bool {
			return now.Sub(status.Time(api.Child("status.containers", name)+".started")).Abs() < warmUp
		})

		ready := child.Ready || child.Available
		list = append(list, pod{key: child.Object.Key, machine: status.String("status.machine"), ready: ready, warm: ready && !starting})
	}
	return list
}

func sidesOf(c lifecycle.Cluster, o *lifecycle.Object, trial deployment.Trial) sides {
	s := sides{previous: []int64{trial.Previous}}
	for _, child := range c.Children(o, deployment.LoopDeployment) {
		revision, ready := child.Object.Fields.Int("spec.parent.revision"), child.Ready || child.Available
		switch {
		case revision == trial.Revision:
			s.newestReady = s.newestReady || ready
		case slices.Contains(s.previous, revision):
			s.previousReady = s.previousReady || ready
		case deployment.RunsPrevious(o, child.Object):
			s.previous, s.previousReady = append(s.previous, revision), s.previousReady || ready
		}
	}
	return s
}

// routedDeployments returns the deployments that a route of a site names, or whose pods a service in such a route selects.
func routedDeployments(c lifecycle.Cluster) map[api.Key]bool {
	routed := map[api.Key]bool{}
	add := func(namespace, name string) {
		s, exists := c.Object(api.Key{Kind: "Service", Namespace: namespace, Name: name})
		if !exists || s.Deleted {
			routed[api.Key{Kind: "Deployment", Namespace: namespace, Name: name}] = true
			return
		}
		for _, o := range lifecycle.Labelled(c, "Deployment", namespace, s.Fields.Map("spec.select")) {
			routed[o.Key] = true
		}
	}

	for _, s := range c.Objects("Site") {
		if s.Deleted {
			continue
		}
		for _, route := range site.Routes(s.Fields) {
			for name := range route.Weights {
				add(s.Key.Namespace, name)
			}
		}
	}
	return routed
}
