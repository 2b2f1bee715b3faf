package deployment

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
)

// reads are the fields that the step pods reads. It runs again whenever one of them changes. The paths are fixed; see package codec.
type reads struct {
	Spec    fields.DeploymentSpec
	Percent int64 `path:"lifecycle.percent"`
	Paused  bool  `path:"lifecycle.paused"`
	Retry   int64 `path:"lifecycle.retry"`
	derived
}

// derived are the reads that [derive] computes from other objects and from the time.
type derived struct {
	// Alarm is the deadline of the trial, once it has passed. It only runs the step.
	Alarm     time.Time `path:"alarm"`
	Machines  machines  `path:"machines"`
	Revisions revisions `path:"revisions"`
	// Pods has the pods by slot, without deleted ones that a silent machine will not confirm. Decisions use [state.Slots].
	Pods    map[int]podState `path:"children"`
	Scaling scaling          `path:"scaling"`
	Restore workload.Restore
	// PodsLeft is true while a restore waits for pods. That includes those of silent machines, which might return and migrate the
	// restored data.
	PodsLeft bool `path:"podsLeft"`
}

// derivedOf returns the derived fields of a deployment that has been evaluated.
func derivedOf(o *lifecycle.Object) derived { return codec.Decode[derived](o.Derived) }

// replicas returns the desired number of pods.
func (r reads) replicas() int {
	n := r.Spec.Replicas()
	if r.Scaling.Replicas != "" {
		n = r.Scaling.Replicas.Int()
	}
	if r.Machines.Count.Present {
		n = int64(r.Machines.Count.Value)
	}
	return int(min(max(n, 0), MaxReplicas))
}

// revisions are those between which a deployment rolls out.
type revisions struct {
	// Newest is the last revision that changed the template, and Pins are the current versions of its configs and secrets. They are
	// part of the template, so a changed value rolls out like a changed spec.
	Newest int64                    `path:"newest,always"`
	Pins   codec.Optional[[]string] `path:"pins"`
	// Previous is the revision of the pods that don't run the newest one, or 0. PreviousSpec is its template.
	Previous     int64      `path:"previous"`
	PreviousSpec api.Fields `path:"before"`
	// PassedByPods is a revision that has passed its trial according to the pods, but not to the status. After a partition, the
	// status may be that of a side that has missed a rollout.
	PassedByPods int64 `path:"witnessed"`
	// Rollback holds two facts; see [revisions.canRollBack] and [revisions.failureRecorded].
	Rollback codec.Optional[bool] `path:"trial"`
	// AwaitedJob is the key of a job that has yet to succeed, in spec.dependsOn or in that of a deployment there. A pod checks
	// dependsOn only before its first start, and a rollout updates pods in place. So the rollout itself waits, or a new program would
	// start before its migration.
	AwaitedJob string `path:"awaited"`
}

// canRollBack reports whether the pods may return to something that has worked. Otherwise no trial fails.
func (r revisions) canRollBack() bool { return r.Rollback.Present }

// failureRecorded reports whether the pods can roll back, and the status says that the trial has failed.
func (r revisions) failureRecorded() bool { return r.Rollback.Value }

// scaling has the number of pods that spec.scale, or the loop of spec.scaling, has set.
type scaling struct {
	Replicas codec.Raw `path:"replicas"`
}

// machines says how the cluster's machines constrain a deployment.
type machines struct {
	// With spec.perMachine, Names has the machine of each slot. Count is their number, of which Silent are silent.
	// Barred is true if a machine gets no pod only because the namespace or spec.access rules it out.
	Names  map[int]string      `path:"*"`
	Count  codec.Optional[int] `path:"count"`
	Silent codec.Optional[int] `path:"silent"`
	Barred bool                `path:"barred"`

	// Stranded is the number of pods that wait for their silent machines.
	Stranded int `path:"stranded"`
	// NoSpare says why a surge pod needs a machine of its own, while there is none. One that is silent or drained counts, since it
	// may return.
	NoSpare string `path:"noSpare"`
	// Parked is true while a pod is stopped for a drain, since it is tied to its machine.
	Parked bool `path:"parked"`
	// Overdue is true once displaced pods have waited long enough for others that fail; see [status.StuckSince].
	Overdue bool `path:"overdue"`
}

// podState is the part of a pod's state whose changes run the step. Most fields are derived only in the situation that needs them,
// so that a deployment at rest stays at rest.
type podState struct {
	// Template is the one that the pod has been given, and State, a constant such as [lifecycle.ChildServing], says whether it runs that.
	Template hash   `path:"template"`
	State    string `path:"state"`
	// Name is set only if it does not follow from the slot: the pod belongs to a machine that no longer gets one.
	Name string `path:"name"`
	// Completed is true if the pod has no ports, has exited with 0, and is not restarted.
	Completed bool `path:"completed"`
	// TiedTo is the machine that has run a pod which writes to a directory there.
	TiedTo codec.Optional[string] `path:"tie"`

	// InDoubt is true if its machine seems silent while this one may be cut off, or has only just returned. The pod may well serve.
	InDoubt bool `path:"frozen"`
	// SkipsJob is true if an update can't make the pod run a new program before [revisions.AwaitedJob] has succeeded.
	SkipsJob bool `path:"exempt"`

	// JustStarted is true if the pod is ready only because it has no probe, and has yet to open a port that the others have
	// open. In rollouts and moves, it is also true if the pod started a moment ago, unless its template is proven and a port is open.
	JustStarted bool `path:"young"`
	// Proving is true if it is ready with an unproven template, but has not passed all its probes, or has just started.
	Proving bool `path:"proving"`
	// Trouble is zero unless the pod fails in a way that its revision may be to blame for. Derived while a trial can fail, and for a
	// deaf pod.
	Trouble trouble
	// KeepsFailing is true if it does not serve, and is unlikely to with its own template. Derived while there is a surge pod.
	KeepsFailing bool `path:"failing"`
	// Unplaceable is true if no machine takes the pod or its volumes. Derived while there is a surge pod or a move.
	Unplaceable bool `path:"blocked"`

	departure
}

// trouble is the failure of a pod.
type trouble struct {
	Message string `path:"trouble"`
	// CrashLoop is true once a container has exited [crashes] times in a row, has failed and gets no second try, or is deaf.
	CrashLoop bool `path:"crashes,always"`
}

// departure is the part of a pod's state that concerns moves. It is zero while no pod of the deployment is displaced or has a turn.
type departure struct {
	// Displacement is "" unless the pod should leave its machine, From. It names that machine and the reason.
	Displacement string `path:"displacement"`
	From         string `path:"from"`
	// Turn is the displacement for which the pod may move. It lasts until the pod serves again, or has stalled.
	Turn string `path:"turn"`
	// InService is true if a displaced pod has ready containers, even if they run another template than its own.
	InService bool `path:"inService"`
	// Declined is true if it has had its turn and stays, since it does not fit the machine that it prefers.
	Declined bool `path:"declined"`
	// Stalled is true if it does not serve, and is not about to: it fails, is stopped, or is on a silent machine.
	Stalled bool `path:"stalled"`
}

// Three words say how well a pod is, from the least to the most: it is serving, it is ready, or it works.

// serving reports whether the pod accepts connections, and is not about to stop. A part of its template may still be missing.
func (p podState) serving() bool {
	return p.State == lifecycle.ChildServing || p.State == lifecycle.ChildAvailable
}

// running reports whether the pod runs its template.
func (p podState) running() bool {
	return p.State == lifecycle.ChildServing || p.State == lifecycle.ChildRunning
}

// ready reports whether the pod serves with its template.
func (p podState) ready() bool { return p.State == lifecycle.ChildServing }

// works reports whether the pod is ready, and has nothing left to prove.
func (p podState) works() bool { return p.ready() && !p.Proving }

// warmingUp reports whether the pod serves, but has yet to show that it will stay up.
func (p podState) warmingUp() bool { return p.JustStarted || p.Proving }

// leaving reports whether the pod is being deleted.
func (p podState) leaving() bool { return p.State == lifecycle.ChildLeaving }
