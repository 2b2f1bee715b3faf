package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/fanout"
	"starling.dev/starling/internal/base/printable"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/internal/telemetry/measure"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// measureWithin is how long a machine may take for its measurements, beyond their window.
const measureWithin = 3 * time.Second

// Measure returns this machine's measurements.
func (s *Server) Measure(ctx context.Context, req *apiv1.MeasureRequest) (*apiv1.Measurements, error) {
	if req.GetHistory() != nil {
		return s.ownHistory(ctx, req.GetHistory())
	}

	out, window := &apiv1.Measurements{}, windowOf(req)
	if req.GetWait() {
		over := time.After(window) // also if the runtime fails at once
		out.Containers, out.CpuError = s.usageIn(ctx, req.GetCpuIn(), window)
		if !wake.On(ctx, over) {
			return nil, ctx.Err()
		}
	}

	if s.cfg.Traffic != nil {
		counts, covered := s.cfg.Traffic.Recent(time.Now().Add(-window))
		out.WindowMs = covered.Milliseconds()
		for series, c := range counts {
			if slices.ContainsFunc(req.GetRequestsOf(), func(k *apiv1.Key) bool { return wire.KeyOf(k) == series.Of }) {
				out.Requests = append(out.Requests, measure.Encode(series, c))
			}
		}
	}

	if req.GetAccessLogOf() == nil || s.cfg.Accesses == nil {
		measure.Fit(out)
		return out, nil
	}
	var self string
	if err := s.read(ctx, func(c *peer.Core) *api.Error { self = c.Self().Name; return nil }); err != nil {
		return nil, err
	}
	added, cursor := s.cfg.Accesses.Since(wire.KeyOf(req.GetAccessLogOf()), max(req.GetCursors()[self], 0))
	out.Skipped, out.Cursor = added.Skipped, cursor
	for _, a := range added.Entries {
		out.Accesses = append(out.Accesses, &apiv1.LogLine{TimeNs: a.At.UnixNano(), Line: []byte(a.String())})
	}
	measure.Fit(out)
	return out, nil
}

// usageIn returns what the containers of some namespaces use during a window, or why that is unknown. It gives up early enough
// that the rest of the answer arrives in time.
func (s *Server) usageIn(ctx context.Context, namespaces []string, window time.Duration) (list []*apiv1.ContainerUsage, failure string) {
	if len(namespaces) == 0 {
		return nil, ""
	}
	ctx, cancel := context.WithTimeout(ctx, window+measureWithin-time.Second/2)
	defer cancel()

	all, _, err := s.measure(ctx, window)
	if err != nil {
		return nil, fmt.Sprintf("%.200s", printable.Line(err.Error()))
	}
	return slices.DeleteFunc(all, func(u *apiv1.ContainerUsage) bool { return !slices.Contains(namespaces, u.GetKey().GetNamespace()) }), ""
}

func windowOf(req *apiv1.MeasureRequest) time.Duration {
	return time.Duration(min(max(req.GetWindowMs(), 0), maxWindow.Milliseconds())) * time.Millisecond
}

// Gather asks all machines at once for their measurements, this one included. It checks no rights.
func Gather(ctx context.Context, s *Server, req *apiv1.MeasureRequest) (measure.Result, error) {
	return s.gather(ctx, req, "", new(*apiv1.View))
}

// gather is like [Gather]. It asks only one machine if that is named, and *v receives this machine's view.
func (s *Server) gather(ctx context.Context, req *apiv1.MeasureRequest, only string, v **apiv1.View) (measure.Result, error) {
	self, clients, err := s.around(ctx, v)
	if err != nil {
		return measure.Result{}, err
	}
	result, err := s.unanswered(ctx, *v)
	if err != nil {
		return measure.Result{}, err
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
			result.Missing[machine] = whyUnanswered(err)
			return
		}
		result.Answers[machine] = answer
		delete(result.Missing, machine)
	}
	wait := fanout.Start(slices.Collect(maps.Keys(clients)), fanout.All, func(machine string) { ask(machine, clients[machine].Measure) })
	ask(self, s.Measure)
	wait()
	return result, ctx.Err()
}

// unanswered returns the result in which no machine has answered.
func (s *Server) unanswered(ctx context.Context, v *apiv1.View) (measure.Result, error) {
	r := measure.Result{
		Answers: map[string]*apiv1.Measurements{}, Missing: map[string]string{}, Members: map[string]map[api.Key]measure.Parent{},
	}
	why := "can't be reached"
	if v.GetAskManager() != "" {
		why = "answers only managers, such as " + v.GetAskManager()
	}

	return r, s.read(ctx, func(c *peer.Core) *api.Error {
		for _, m := range c.Members() {
			r.Missing[m.Name] = why
			if s.callers.isUntrusted(m.Name) {
				r.Members[m.Name] = map[api.Key]measure.Parent{}
			}
		}
		if len(r.Members) == 0 {
			return nil
		}

		for o := range lifecycle.Find(c.Cluster(nil), "Pod", func(o lifecycle.Outline) bool { return r.Members[o.Machine] != nil }) {
			if own := r.Members[placedOn(o)]; own != nil {
				own[o.Key] = measure.Parent{Object: o.Fields.String("spec.parent.object"), Revision: o.Fields.Int("spec.parent.revision")}
			}
		}
		return nil
	})
}

func whyUnanswered(err error) string {
	switch {
	case rpc.LacksCall(err):
		return "runs an older release, which measures nothing"
	case connect.CodeOf(err) == connect.CodeUnavailable:
		return "can't be asked (" + rpc.Message(err) + ")"
	}
	return "failed to measure (" + rpc.Message(err) + ")"
}
