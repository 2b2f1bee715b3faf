package server

import (
	"context"
	"maps"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/internal/telemetry/gather"
	"starling.dev/starling/internal/telemetry/measure"
	"starling.dev/starling/volumes/record"
)

// Gather asks all machines at once for their measurements, this one included. It checks no rights.
func Gather(ctx context.Context, s *Server, req *apiv1.MeasureRequest) (measure.Result, error) {
	return s.measurements.Gather(ctx, req)
}

// Measure returns this machine's measurements.
func (s *Server) Measure(ctx context.Context, req *apiv1.MeasureRequest) (*apiv1.Measurements, error) {
	return s.measurements.Local.Measure(ctx, req)
}

// Series returns the history of an object, summed over the machines that answer.
func (s *Server) Series(ctx context.Context, req *apiv1.SeriesRequest) (*apiv1.SeriesResponse, error) {
	return s.measurements.Series(ctx, req, access.CallerOf(ctx).Has(access.Need{Right: access.Read}))
}

// Top measures the current usage of the containers on all reachable machines. The result is never stored.
func (s *Server) Top(ctx context.Context, req *apiv1.TopRequest) (*apiv1.TopResponse, error) {
	out := &apiv1.TopResponse{}
	self, others, err := s.around(ctx, &out.View)
	if err != nil {
		return nil, err
	}
	done := others.Ask(&out.View.Unreachable, func(c apiv1connect.StarlingClient) (func(), error) {
		theirs, err := c.Top(ctx, req)
		return func() {
			out.Containers = append(out.Containers, theirs.GetContainers()...)
			out.Machines = append(out.Machines, theirs.GetMachines()...)
		}, err
	})
	here, machine, err := s.measurements.Local.Usage(ctx, time.Duration(req.GetWindowMs())*time.Millisecond)
	done()
	if err != nil {
		return nil, wire.Error(err)
	}
	out.Containers, err = withoutFalseClaims(ctx, s.read, s.doubts, out.Containers, func(*apiv1.ContainerUsage) bool { return true })
	if err != nil {
		return nil, err
	}
	gather.CompleteTop(out, slices.Sorted(maps.Keys(others)), self, here, machine)
	if s.member {
		return out, nil
	}
	data, err := s.Volumes(ctx, &apiv1.VolumesRequest{})
	out.Volumes = slices.DeleteFunc(data.GetData(), func(d *apiv1.VolumeData) bool { return d.GetRole() != string(record.Home) })
	return out, err
}

// Latencies is a [Network] that knows the round trips between machines. Those from this machine are measured.
type Latencies interface {
	RoundTrip(from, to crdt.MachineID) (rtt time.Duration, estimated, known bool)
}

// RoundTrips returns the round trips between machines. The reachable machines report their measurements, and this one
// estimates the rest. A member gets only this machine's measurements.
func (s *Server) RoundTrips(ctx context.Context, req *apiv1.RoundTripsRequest) (*apiv1.RoundTripsResponse, error) {
	latencies, _ := s.cfg.Network.(Latencies)
	return s.measurements.RoundTrips(ctx, req, latencies, s.member)
}
