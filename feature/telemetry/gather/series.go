package gather

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/feature/telemetry/history"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Series returns the history of an object, summed over the machines that answer. readsAll says that the caller may read all namespaces.
func (g Cluster) Series(ctx context.Context, req *apiv1.SeriesRequest, readsAll bool) (*apiv1.SeriesResponse, error) {
	key, now := rpc.KeyOf(req.GetKey()), time.Now()
	since := now.Add(-time.Hour)
	if req.GetSinceMs() != 0 {
		since = time.UnixMilli(req.GetSinceMs())
	}

	var subject telemetry.Subject
	var only string
	err := g.Read(ctx, func(c *peer.Core) (fault *api.Error) {
		subject, fault = g.subjectOf(c, key, readsAll)
		if c.Catalog().Table(key.Kind).IsMachine {
			key, only = api.Key{}, key.Name
		}
		return fault
	})
	if err != nil {
		return nil, err
	}

	window := history.WindowSince(since, now)
	out := &apiv1.SeriesResponse{StartMs: window.Start.UnixMilli(), StepMs: window.Step.Milliseconds()}
	result, err := g.gather(ctx, &apiv1.MeasureRequest{History: telemetry.Query(key, window)}, only, &out.View)
	if err != nil {
		return nil, err
	}
	out.Series, out.Missing = result.Series(subject, window)
	return out, nil
}

// subjectOf returns which series fit an object, and which machines have it. Every user sees the load of the machines, but their
// restarts and requests are those of all namespaces, and need readsAll.
func (g Cluster) subjectOf(c *peer.Core, key api.Key, readsAll bool) (telemetry.Subject, *api.Error) {
	machines := telemetry.Subject{Usage: true, Disk: true, Restarts: readsAll, Requests: readsAll}
	if key == (api.Key{}) {
		return machines, nil
	}
	seen, exists := c.See(key)
	if !exists {
		return telemetry.Subject{}, g.NoSuch(c, key)
	}

	table, home := seen.Kind.Table, map[string]bool{sources.PlacedOn(seen.Object): true}
	is := func(o *lifecycle.Object) bool { return o.Key == key }
	switch {
	case table.IsMachine:
		return machines, nil
	case table.HasContainers && table.OnMachine:
		return telemetry.Subject{Usage: true, Restarts: true, Hosts: home, Single: true}, nil
	case c.Catalog().Table(table.Children).HasContainers:
		served := slices.ContainsFunc(c.Objects("Site"), func(o *lifecycle.Object) bool { return o.Key.Namespace == key.Namespace })
		return telemetry.Subject{Usage: true, Restarts: true, Requests: served && seen.Kind.Rollout != nil, Hosts: hostsOf(c, key)}, nil
	case slices.ContainsFunc(c.Objects("Site"), is):
		return telemetry.Subject{Requests: true}, nil
	case slices.ContainsFunc(c.Objects("Volume"), is):
		return telemetry.Subject{Disk: true, Hosts: home, Single: true}, nil
	}
	return telemetry.Subject{}, api.Errorf(api.Invalid, "nothing is measured of %s; name a machine, deployment, job, pod, site or volume", key)
}

// hostsOf returns the machines on which the pods of a workload are placed.
func hostsOf(c *peer.Core, workload api.Key) map[string]bool {
	hosts, name := map[string]bool{}, workload.String()
	isChild := func(o lifecycle.Outline) bool { return o.Key.Namespace == workload.Namespace && o.Parent == name }
	for o := range c.Cluster(nil).Find("Pod", isChild) {
		hosts[sources.PlacedOn(o)] = true
	}
	return hosts
}
