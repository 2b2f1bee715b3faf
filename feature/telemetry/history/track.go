package history

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

// Part says what the totals of a track mean. The numbers are stored.
type Part uint8

// The parts.
const (
	Usage Part = iota + 1
	Disk
	Requests
	// Lost is a part of the machine, without totals. It has a point in each step of which some requests found no room.
	Lost
)

// The totals of [Usage]. They are stored by position, like those of the other parts.
const (
	CPU      = iota // core-seconds
	Memory          // byte-seconds
	Received        // bytes
	Sent            // bytes
	Restarts
)

// The totals of [Disk], in byte-seconds.
const (
	DiskUsed = iota
	DiskSize
)

// The totals of [Requests]: those that failed, and then all, by the bucket of their latency.
const (
	Failed = iota
	FirstBucket
)

// Buckets is the number of buckets for latencies. See [traffic.Bound].
const Buckets = len(traffic.Counts{}.Latency)

// maxTotals limits the totals of a point.
const maxTotals = FirstBucket + Buckets

// Track names a history. The zero key stands for the machine itself.
type Track struct {
	Of   api.Key
	Part Part
}

// Point holds the measurements of some seconds. The zero value is a gap.
type Point struct {
	Seconds float64
	Totals  []float64
}

// Total returns one of the totals, or 0 if the point is shorter.
func (p Point) Total(i int) float64 {
	if i >= len(p.Totals) {
		return 0
	}
	return p.Totals[i]
}

func (p *Point) add(other Point) {
	if missing := len(other.Totals) - len(p.Totals); missing > 0 {
		p.Totals = append(p.Totals, make([]float64, missing)...)
	}

	p.Seconds += other.Seconds
	for i, total := range other.Totals {
		p.Totals[i] += total
	}
}

// Sample is a measurement for a track.
type Sample struct {
	Track
	Point
	// Minor samples are dropped first if there are too many tracks.
	Minor bool
}

// The lengths of steps, and how long they are kept.
const (
	FineStep   = 15 * time.Second
	CoarseStep = 15 * time.Minute
	// fineKept exceeds an hour, so that a client with a slow clock gets its hour in fine steps.
	fineKept   = 65 * time.Minute
	coarseKept = 7 * 24 * time.Hour
)

// Window is a row of steps.
type Window struct {
	Start  time.Time
	Step   time.Duration
	Points int
}

// WindowSince returns the window that ends with the present step, and begins at a time, or as near to it as the history reaches.
func WindowSince(since, now time.Time) Window {
	age, step := min(max(now.Sub(since), 0), coarseKept), FineStep
	if age > fineKept {
		step = CoarseStep
	}

	first := slotOf(now.Add(-age), step)
	return Window{Start: time.UnixMilli(first * step.Milliseconds()), Step: step, Points: int(slotOf(now, step)-first) + 1}
}

// Valid reports whether [WindowSince] may have returned a window of this step and length.
func (w Window) Valid() bool {
	const most = int(coarseKept/CoarseStep) + 1
	return (w.Step == FineStep || w.Step == CoarseStep) && w.Points > 0 && w.Points <= most
}

// slotOf returns the number of the step that holds a time.
func slotOf(t time.Time, step time.Duration) int64 { return t.UnixMilli() / step.Milliseconds() }
