package gather

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/internal/printable"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// measureWithin is how long a machine may take for its measurements, beyond their window.
const measureWithin = 3 * time.Second

// Runtime reads the counters of this machine's containers.
type Runtime interface {
	Usage(ctx context.Context) ([]oci.Usage, error)
}

// Local measures this machine. Meter, Traffic and Accesses may be nil.
type Local struct {
	Read     sources.Read
	Runtime  Runtime
	Meter    *usage.Meter
	Traffic  *traffic.Recorder
	Accesses *traffic.AccessLog
}

// Measure returns this machine's measurements.
func (l Local) Measure(ctx context.Context, req *apiv1.MeasureRequest) (*apiv1.Measurements, error) {
	if req.GetHistory() != nil {
		return l.ownHistory(ctx, req.GetHistory())
	}

	out, window := &apiv1.Measurements{}, windowOf(req)
	if req.GetWait() {
		over := time.After(window) // also if the runtime fails at once
		out.Containers, out.CpuError = l.usageIn(ctx, req.GetCpuIn(), window)
		if !syncs.Await(ctx, over) {
			return nil, ctx.Err()
		}
	}

	if l.Traffic != nil {
		counts, covered := l.Traffic.Recent(time.Now().Add(-window))
		out.WindowMs = covered.Milliseconds()
		for series, c := range counts {
			if slices.ContainsFunc(req.GetRequestsOf(), func(k *apiv1.Key) bool { return rpc.KeyOf(k) == series.Of }) {
				out.Requests = append(out.Requests, telemetry.Encode(series, c))
			}
		}
	}

	if req.GetAccessLogOf() == nil || l.Accesses == nil {
		telemetry.Fit(out)
		return out, nil
	}
	var self string
	if err := l.Read(ctx, func(c *peer.Core) *api.Error { self = c.Self().Name; return nil }); err != nil {
		return nil, err
	}
	added, cursor := l.Accesses.Since(rpc.KeyOf(req.GetAccessLogOf()), max(req.GetCursors()[self], 0))
	out.Skipped, out.Cursor = added.Skipped, cursor
	for _, a := range added.Entries {
		out.Accesses = append(out.Accesses, &apiv1.LogLine{TimeNs: a.At.UnixNano(), Line: []byte(a.String())})
	}
	telemetry.Fit(out)
	return out, nil
}

// usageIn returns what the containers of some namespaces use during a window, or why that is unknown. It gives up early enough
// that the rest of the answer arrives in time.
func (l Local) usageIn(ctx context.Context, namespaces []string, window time.Duration) (list []*apiv1.ContainerUsage, failure string) {
	if len(namespaces) == 0 {
		return nil, ""
	}
	ctx, cancel := context.WithTimeout(ctx, window+measureWithin-time.Second/2)
	defer cancel()

	all, _, err := l.Usage(ctx, window)
	if err != nil {
		return nil, fmt.Sprintf("%.200s", printable.Line(err.Error()))
	}
	return slices.DeleteFunc(all, func(u *apiv1.ContainerUsage) bool { return !slices.Contains(namespaces, u.GetKey().GetNamespace()) }), ""
}

func windowOf(req *apiv1.MeasureRequest) time.Duration {
	return time.Duration(min(max(req.GetWindowMs(), 0), MaxWindow.Milliseconds())) * time.Millisecond
}

// ownHistory answers a question about this machine's history, which then includes the present.
func (l Local) ownHistory(ctx context.Context, q *apiv1.HistoryQuery) (*apiv1.Measurements, error) {
	if l.Meter == nil {
		return &apiv1.Measurements{HasHistory: true}, nil
	}
	if _, err := l.Meter.Current(ctx); err != nil {
		return nil, rpc.Error(err)
	}

	share, err := telemetry.Share(ctx, l.Meter.History(), q)
	return &apiv1.Measurements{History: share, HasHistory: true}, rpc.Error(err)
}
