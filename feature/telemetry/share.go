package telemetry

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry/history"
)

// The names of series.
const (
	CPU         = "cpu"
	Memory      = "memory"
	Received    = "received"
	Sent        = "sent"
	Restarts    = "restarts"
	RequestRate = "requests"
	ErrorRate   = "errors"
	LatencyP50  = "latency_p50"
	LatencyP99  = "latency_p99"
	DiskUsed    = "disk_used"
	DiskSize    = "disk_size"
)

// bucketName returns the name under which machines exchange the rate of the requests in a bucket of latency.
func bucketName(bucket int) string { return "bucket_" + strconv.Itoa(bucket) }

// Query returns the question about an object's history. The zero key asks a machine about itself.
func Query(of api.Key, w history.Window) *apiv1.HistoryQuery {
	return &apiv1.HistoryQuery{
		Key:     rpc.KeyTo(of),
		StartMs: w.Start.UnixMilli(), StepMs: w.Step.Milliseconds(), Points: uint32(w.Points),
	}
}

// Share returns a machine's share of an object's series. It leaves out those without any value.
func Share(ctx context.Context, store *history.Store, q *apiv1.HistoryQuery) (list []*apiv1.Series, err error) {
	step := time.Duration(q.GetStepMs()) * time.Millisecond
	w := history.Window{Start: time.UnixMilli(q.GetStartMs()), Step: step, Points: int(q.GetPoints())}
	if !w.Valid() {
		return nil, api.Errorf(api.Invalid, "the history has no window of %d steps of %d ms", q.GetPoints(), q.GetStepMs())
	}

	of, self := rpc.KeyOf(q.GetKey()), history.Track{Part: history.Usage}
	track := func(part history.Part) history.Track { return history.Track{Of: of, Part: part} }
	lost := history.Track{Part: history.Lost}
	points, err := store.Read(ctx, w, self, lost, track(history.Usage), track(history.Disk), track(history.Requests))
	if err != nil {
		return nil, err
	}
	usage, disk, requests, awake := points[track(history.Usage)], points[track(history.Disk)], points[track(history.Requests)], points[self]

	add := func(name string, value func(i int) float64) {
		values := make([]float64, w.Points)
		for i := range values {
			values[i] = value(i)
		}
		// The last step may have begun only just, or by the asker's clock. Without this machine's share, the sum would drop there.
		if last := w.Points - 1; last > 0 && awake[last].Seconds == 0 {
			values[last] = values[last-1]
			if name == Restarts {
				values[last] *= 0 // a gap stays one
			}
		}
		if slices.ContainsFunc(values, func(v float64) bool { return !math.IsNaN(v) }) {
			list = append(list, &apiv1.Series{Name: name, Values: values})
		}
	}

	// Usage is spread over the whole step, so that the shares of the machines that an object has visited add up.
	used := without(awake, func(i int) bool { return usage[i].Seconds == 0 })
	add(CPU, mean(usage, history.CPU, used))
	add(Memory, mean(usage, history.Memory, used))
	add(Received, mean(usage, history.Received, used))
	add(Sent, mean(usage, history.Sent, used))
	add(Restarts, count(usage, history.Restarts))
	add(DiskUsed, mean(disk, history.DiskUsed, disk))
	add(DiskSize, mean(disk, history.DiskSize, disk))

	// A step without requests has no point of its own. Its rate is zero if the machine has measured, and has lost none.
	counted := without(awake, func(i int) bool { return requests[i].Seconds == 0 && points[lost][i].Seconds > 0 })
	add(ErrorRate, mean(requests, history.Failed, counted))
	for bucket := range history.Buckets {
		if slices.ContainsFunc(requests, func(p history.Point) bool { return p.Total(history.FirstBucket+bucket) > 0 }) {
			add(bucketName(bucket), mean(requests, history.FirstBucket+bucket, counted))
		}
	}
	return list, nil
}

// without returns a copy of some points with more gaps.
func without(points []history.Point, isGap func(i int) bool) []history.Point {
	points = slices.Clone(points)
	for i := range points {
		if isGap(i) {
			points[i] = history.Point{}
		}
	}
	return points
}

// mean returns one total of each point, divided by the seconds of the same step in another track.
func mean(points []history.Point, total int, during []history.Point) func(int) float64 {
	return func(i int) float64 {
		if during[i].Seconds == 0 {
			return math.NaN()
		}
		return points[i].Total(total) / during[i].Seconds
	}
}

func count(points []history.Point, total int) func(int) float64 {
	return func(i int) float64 {
		if points[i].Seconds == 0 {
			return math.NaN()
		}
		return points[i].Total(total)
	}
}
