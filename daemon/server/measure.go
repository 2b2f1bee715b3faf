package server

import (
	"context"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/telemetry"
)

// Gather asks all machines at once for their measurements, this one included. It checks no rights.
func Gather(ctx context.Context, s *Server, req *apiv1.MeasureRequest) (telemetry.Result, error) {
	return s.measurements.Gather(ctx, req)
}

// Measure returns this machine's measurements.
func (s *Server) Measure(ctx context.Context, req *apiv1.MeasureRequest) (*apiv1.Measurements, error) {
	return s.measurements.Local.Measure(ctx, req)
}

// Series returns the history of an object, summed over the machines that answer.
func (s *Server) Series(ctx context.Context, req *apiv1.SeriesRequest) (*apiv1.SeriesResponse, error) {
	return s.measurements.Series(ctx, req, auth.CallerOf(ctx).Has(auth.Need{Right: auth.Read}))
}

// Latencies is a [Network] that knows the round trips between machines. Those from this machine are measured.
type Latencies interface {
	RoundTrip(from, to crdt.MachineID) (rtt time.Duration, estimated, known bool)
}

// RoundTrips returns the round trips between machines. The reachable machines report their measurements, and this one
// estimates the rest. A member gets only this machine's measurements.
func (s *Server) RoundTrips(ctx context.Context, req *apiv1.RoundTripsRequest) (*apiv1.RoundTripsResponse, error) {
	latencies, _ := s.cfg.Network.(Latencies)
	return s.measurements.RoundTrips(ctx, req, latencies, s.forMachines)
}

// Top measures the current usage of the containers on all reachable machines.
func (s *Server) Top(ctx context.Context, req *apiv1.TopRequest) (*apiv1.TopResponse, error) {
	return s.measurements.Top(ctx, req, s.forMachines)
}
