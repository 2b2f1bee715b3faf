package deployment

import (
	"maps"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle"
)

// StepPods is the step that creates a deployment's pods, and reads [Advice].
const StepPods = "pods"

// Kind returns the kind Deployment.
func Kind() lifecycle.Kind {
	address := service.WithAlias(service.Address("spec.containers.*.ports", hasPorts), pod.FieldAlias)
	return lifecycle.Kind{
		Table: table,
		Targets: []lifecycle.Target{
			{Name: api.TargetReady, Goal: true, Requires: []string{"pods", "address"}, Doc: "Every pod is up to date and ready, or has no ports and has completed."},
			{Name: api.TargetStopped, Goal: true, Doc: "There are no pods."},
		},
		Loops:   []lifecycle.Loop{pods(), alias.WithSlots(address)},
		Derive:  alias.WithRival(deriveFields),
		Sources: pod.Sources,
		Uses:    pod.Effects,
		Needs:   volumes,
		Works:   works,
		Unique:  alias.Unique,
		Kin:     pod.Kin,
		Rollout: &lifecycle.Rollout{Covers: own.Covers, Percent: FieldPercent, Paused: FieldPaused, Pace: pace, Child: newestPodSpec},

		Exclusive: pod.Published, Sharing: pod.Sharing,
		Explainer: explainer(),
		Admission: lifecycle.Admission{Warn: warn},
	}
}

// pods creates a deployment's pods, and moves them from one revision to the other as the lifecycle says.
func pods() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopDeployment,
		Steps: []lifecycle.Step{{
			Name:     StepPods,
			Where:    lifecycle.OnExecutor,
			Reads:    codec.Paths[reads](),
			Feedback: []string{"scaling"}, // a loop may scale according to the pods
			Outputs:  codec.Paths[status](),
			Keep: func(out lifecycle.Outputs) lifecycle.Outputs {
				return codec.Encode(keptOverStop(codec.Decode[status](out)))
			},
			Timeout:  10 * time.Minute, // without progress of any pod
			Children: "Pod",
			Manage:   managePods,
		}},
	}
}

// deriveFields implements [lifecycle.Kind.Derive].
func deriveFields(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	children := currentPods(o, c)
	d := derive(o, children, c)
	flat := codec.Encode(d)
	if !o.Fields.Has(fieldSurge) {
		replicas := reads{Spec: fields.DeploymentSpec(o.Fields), derived: d}.replicas()
		surge := surgeOf(o.Fields, replicas, c)
		if surge > 1 && needOtherPlaces(o.Fields, d.Revisions.PreviousSpec, children) {
			surge = 1
		}
		flat[fieldSurge] = api.Int(surge)
	}
	alias.DeriveSlots(o, children, flat)
	return flat
}

// managePods implements [lifecycle.Step.Manage].
func managePods(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, []lifecycle.Child, error) {
	s := stateOf(in)
	s.Last = resumed(s.Last, s.Revisions.Newest, s.Revisions.Pins.Value)
	if s.Restore.Pending() {
		return halt(s).Encode()
	}

	o, exists := v.Cluster().Object(in.Key)
	if !exists {
		o = &lifecycle.Object{}
	}
	s.lookups = lookUp(o, s, v.Cluster())
	s.Advice = adviceFor(v, in.ID)
	return decide(s, v.Now()).Encode()
}

// newestPodSpec implements [lifecycle.Rollout.Child].
func newestPodSpec(o *lifecycle.Object, c lifecycle.Cluster) api.Fields {
	flat := o.Fields.Clone()
	maps.Copy(flat, deriveFields(o, c))

	s := stateOf(lifecycle.Inputs{Key: o.Key, ID: o.ID, Fields: flat, Previous: o.Results[StepPods].Outputs})
	s.lookups = lookUp(o, s, c)
	t := templatesOf(s)
	return recordImages(s, t).podSpec(t.get(t.Newest))
}

// works reports whether a deployment has converged, has gone back, or has lost only some of its pods since its rollout ended.
func works(o *lifecycle.Object, converged bool) bool {
	r, status := o.Results[StepPods], statusOf(o)
	rolledOut := (status.Trial().HasComplete() || status.Trial().Proven()) && status.Newest() == int64(o.Revisions.Newest)
	return converged || r.Code == api.RolledBack || (rolledOut && r.Phase != lifecycle.PhaseDone && status.Ready() > 0)
}

// volumes returns the volumes of the pods in all slots.
func volumes(key api.Key, f api.Fields) (list []lifecycle.Need) {
	if !pod.HasVolumes(f) {
		return nil
	}

	replicas := 1
	if spec := fields.DeploymentSpec(f); spec.HasReplicas() {
		replicas = reads{Spec: spec}.replicas()
	}

	const id = "000000" // the names of volumes don't depend on it
	spec := own.Spec(f)
	spec["spec.parent.object"], spec["spec.parent.id"] = api.Str(key.String()), api.Str(id)
	for slot := range replicas {
		spec[fieldPodSlot] = api.Int(slot)
		list = append(list, pod.Volumes(podset.Key(key, id, strconv.Itoa(slot)), spec)...)
	}
	return list
}
