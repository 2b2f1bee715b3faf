package facts

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// checkHooks reports the failures of hooks that no step shows.
func (k *Containers) checkHooks(ctx context.Context) ([]finding.Finding, error) {
	failures := k.Runtime.HookFailures()
	if len(failures) == 0 {
		return nil, nil
	}

	var hooks []container.Hook
	if err := k.Core.Query(ctx, func(c *peer.Core) { hooks = failedHooks(c.Cluster(nil), failures) }); err != nil {
		return nil, err
	}
	return container.HookRules.Judge(hooks...), nil
}

// failedHooks describes the failures of those hooks that a workload still has.
func failedHooks(c lifecycle.Cluster, failures []oci.HookFailure) (list []container.Hook) {
	for _, f := range failures {
		key := api.Key{Kind: "Pod", Namespace: f.Namespace, Name: f.Pod}
		workload, exists := workloadOf(c, key)
		if !exists || !workload.Fields.Has(api.Join("spec", "containers", f.Container, f.Moment, f.Hook, "command")) {
			continue
		}
		list = append(list, container.Hook{
			Workload: workload.Key, Pod: key, Container: f.Container, Moment: f.Moment, Name: f.Hook,
			Problem: f.Problem, At: f.At, Age: time.Since(f.At),
		})
	}
	return list
}

// workloadOf returns the parent of a pod, or else the pod. It goes by the name, since a parent removes the pods that it stops.
func workloadOf(c lifecycle.Cluster, pod api.Key) (*lifecycle.Object, bool) {
	for _, kind := range []string{"Deployment", "Job"} {
		for _, o := range c.Objects(kind) {
			if o.Key.Namespace == pod.Namespace && podset.MayOwn(o.Key, o.ID, pod.Name) {
				return o, true
			}
		}
	}
	return c.Object(pod)
}
