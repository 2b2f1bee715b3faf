package gather

import (
	"context"
	"maps"
	"slices"
	"sync"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// Cluster asks the machines for their measurements.
type Cluster struct {
	Read  sources.Read
	Local Local
	// Around returns this machine's name and the machines to ask. *v receives this machine's view.
	Around func(ctx context.Context, v **apiv1.View) (self string, others sources.Clients, err error)
	// Untrusted reports whether a machine has the rank member.
	Untrusted func(machine string) bool
	// Volumes lists the data of all reachable machines.
	Volumes func(context.Context, *apiv1.VolumesRequest) (*apiv1.VolumesResponse, error)
	// NoSuch returns the error for an object that doesn't exist.
	NoSuch func(*peer.Core, api.Key) *api.Error
}

// Gather asks all machines at once for their measurements, this one included. It checks no rights.
func (g Cluster) Gather(ctx context.Context, req *apiv1.MeasureRequest) (telemetry.Result, error) {
	return g.gather(ctx, req, "", new(*apiv1.View))
}

// gather is like [Cluster.Gather]. It asks only one machine if that is named, and *v receives this machine's view.
func (g Cluster) gather(ctx context.Context, req *apiv1.MeasureRequest, only string, v **apiv1.View) (telemetry.Result, error) {
	self, clients, err := g.Around(ctx, v)
	if err != nil {
		return telemetry.Result{}, err
	}
	result, err := g.unanswered(ctx, *v)
	if err != nil {
		return telemetry.Result{}, err
	}
	skips := func(machine string) bool { return only != "" && machine != only }
	maps.DeleteFunc(result.Missing, func(machine, _ string) bool { return skips(machine) })

	limit := measureWithin
	if req.GetWait() {
		limit += windowOf(req)
	} else { // requests that wait are repeated, and so keep their connections open
		limit += rpc.ConnectTime
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var mu sync.Mutex
	ask := func(machine string, call func(context.Context, *apiv1.MeasureRequest) (*apiv1.Measurements, error)) {
		if skips(machine) {
			return
		}
		answer, err := call(limited, req)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			result.Missing[machine] = WhyUnanswered(err)
			return
		}
		result.Answers[machine] = answer
		delete(result.Missing, machine)
	}
	wait := syncs.Start(slices.Collect(maps.Keys(clients)), syncs.All, func(machine string) { ask(machine, clients[machine].Measure) })
	ask(self, g.Local.Measure)
	wait()
	return result, ctx.Err()
}

// unanswered returns the result in which no machine has answered.
func (g Cluster) unanswered(ctx context.Context, v *apiv1.View) (telemetry.Result, error) {
	r := telemetry.Result{
		Answers: map[string]*apiv1.Measurements{}, Missing: map[string]string{}, Members: map[string]map[api.Key]telemetry.Parent{},
	}
	why := "can't be reached"
	if v.GetAskManager() != "" {
		why = "answers only managers, such as " + v.GetAskManager()
	}

	return r, g.Read(ctx, func(c *peer.Core) *api.Error {
		for _, m := range c.Members() {
			r.Missing[m.Name] = why
			if g.Untrusted(m.Name) {
				r.Members[m.Name] = map[api.Key]telemetry.Parent{}
			}
		}
		if len(r.Members) == 0 {
			return nil
		}

		for o := range c.Cluster(nil).Find("Pod", func(o lifecycle.Outline) bool { return r.Members[o.Machine] != nil }) {
			if own := r.Members[sources.PlacedOn(o)]; own != nil {
				own[o.Key] = telemetry.Parent{Object: o.Fields.String("spec.parent.object"), Revision: o.Fields.Int("spec.parent.revision")}
			}
		}
		return nil
	})
}

// WhyUnanswered returns the reason for a failed call, as the rest of a sentence that begins with a machine's name.
func WhyUnanswered(err error) string {
	switch {
	case connect.CodeOf(err) == connect.CodeUnavailable:
		return "can't be asked (" + rpc.Message(err) + ")"
	}
	return "failed to measure (" + rpc.Message(err) + ")"
}
