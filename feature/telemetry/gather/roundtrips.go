package gather

import (
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// roundTripsTimeout limits the wait for other machines' measurements.
const roundTripsTimeout = rpc.ConnectTime + time.Second

// Latencies knows the round trips between machines. Those from this machine are measured.
type Latencies interface {
	RoundTrip(from, to crdt.MachineID) (rtt time.Duration, estimated, known bool)
}

// RoundTrips returns the round trips between machines, or with ownOnly those from this one. The reachable machines report their
// measurements. The rest comes from latencies, which may be nil.
func (g Cluster) RoundTrips(
	ctx context.Context, req *apiv1.RoundTripsRequest, latencies Latencies, ownOnly bool,
) (*apiv1.RoundTripsResponse, error) {
	out := &apiv1.RoundTripsResponse{}
	self, others, err := g.Around(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	ids, err := g.machineIDs(ctx, req.GetMachines())
	if err != nil {
		return nil, err
	}
	out.Machines = slices.Sorted(maps.Keys(ids))

	maps.DeleteFunc(others, func(name string, _ apiv1connect.StarlingClient) bool { return ids[name].IsZero() })
	reported := roundTrips(ctx, others, &out.View.Unreachable)

	for _, from := range out.Machines {
		if ownOnly && from != self {
			continue
		}
		for _, to := range out.Machines {
			if trip := reported[[2]string{from, to}]; trip != nil {
				out.Trips = append(out.Trips, trip)
			} else if trip := roundTrip(latencies, ids, from, to); trip != nil {
				out.Trips = append(out.Trips, trip)
			}
		}
	}
	return out, nil
}

// machineIDs returns the IDs of the named members, or of all if there are no names.
func (g Cluster) machineIDs(ctx context.Context, names []string) (map[string]crdt.MachineID, error) {
	ids := map[string]crdt.MachineID{}
	err := g.Read(ctx, func(c *peer.Core) *api.Error {
		for _, m := range c.Members() {
			if len(names) == 0 || slices.Contains(names, m.Name) {
				ids[m.Name] = m.ID
			}
		}
		for _, name := range names {
			if ids[name].IsZero() {
				return api.Errorf(api.NotFound, "the cluster has no machine %q; `peer machine ls` lists them", name)
			}
		}
		return nil
	})
	return ids, err
}

// roundTrip returns this machine's figure for a pair of machines, or nil.
func roundTrip(latencies Latencies, ids map[string]crdt.MachineID, from, to string) *apiv1.RoundTrip {
	if latencies == nil {
		return nil
	}
	rtt, estimated, known := latencies.RoundTrip(ids[from], ids[to])
	if !known {
		return nil
	}
	return &apiv1.RoundTrip{From: from, To: to, Ms: float64(rtt.Microseconds()) / 1000, Estimated: estimated}
}

// roundTrips returns the members' measurements, by source and destination.
func roundTrips(ctx context.Context, o sources.Clients, unreachable *[]string) map[[2]string]*apiv1.RoundTrip {
	ctx, cancel := context.WithTimeout(ctx, roundTripsTimeout)
	defer cancel()

	trips := map[[2]string]*apiv1.RoundTrip{}
	wait := o.Ask(unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.RoundTrips(ctx, &apiv1.RoundTripsRequest{})
		return func() {
			for _, trip := range theirs.GetTrips() {
				if o[trip.GetFrom()] == c { // each machine speaks only for itself
					trips[[2]string{trip.GetFrom(), trip.GetTo()}] = trip
				}
			}
		}, err
	})
	wait()
	return trips
}
