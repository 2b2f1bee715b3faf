package traffic

import (
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
)

// Sample holds one machine's counts for a route, or for one pod of it. Its counts begin at zero with each process that serves
// sites, and when a pod returns to the route.
type Sample struct {
	Site api.Key
	Path string
	// Service and Pod are zero for the whole route, which counts each request once. A pod counts each attempt, so a retry hides none of
	// its failures.
	Service string         `json:",omitempty"`
	Pod     netip.AddrPort `json:",omitzero"`
	Counts
}

// Counts describes some requests. The zero value is none.
type Counts struct {
	// Requests counts those that have ended, and Failed those without an answer, or with a status of 500 or more other than 501. A pod's
	// counts leave out the attempts that could not reach it, and those that a visitor has broken or left at once.
	Requests, Failed int64
	// Started counts all attempts at a pod when they begin. That is its load, also while it answers none. It is 0 for a whole route.
	Started int64 `json:",omitempty"`
	// Latency counts the requests by the time until their answer began, or until they failed. See [Bound].
	Latency [buckets]int64
	// Waited is the sum of those times. A process of an earlier release leaves it out.
	Waited time.Duration `json:",omitempty"`
}

const buckets = 18

// Bound returns the longest latency of a bucket: 0.25 ms for the first, and twice as much for each further one. The last bucket also
// holds all longer latencies.
func Bound(bucket int) time.Duration { return (250 * time.Microsecond) << bucket }

// Record counts a request.
func (c *Counts) Record(failed bool, latency time.Duration) {
	c.Requests++
	c.Waited += latency
	if failed {
		c.Failed++
	}

	bucket := 0
	for bucket < buckets-1 && latency > Bound(bucket) {
		bucket++
	}
	c.Latency[bucket]++
}

// Plus returns the sum of two counts.
func (c Counts) Plus(other Counts) Counts {
	c.Requests += other.Requests
	c.Failed += other.Failed
	c.Started += other.Started
	c.Waited += other.Waited
	for i, n := range other.Latency {
		c.Latency[i] += n
	}
	return c
}

// Since returns the requests that a counter has added to its earlier counts. If a number has fallen, the counter has begun again, and
// all its requests are new.
func (c Counts) Since(earlier Counts) Counts {
	added := Counts{Requests: c.Requests - earlier.Requests, Failed: c.Failed - earlier.Failed, Started: c.Started - earlier.Started}
	added.Waited = c.Waited - earlier.Waited
	for i := range c.Latency {
		added.Latency[i] = c.Latency[i] - earlier.Latency[i]
	}

	if added.Started < 0 || added.Failed < 0 || added.Failed > added.Requests || slices.Min(added.Latency[:]) < 0 {
		return c
	}
	return added
}

// ErrorRate returns the share of the requests that failed, from 0 to 1.
func (c Counts) ErrorRate() float64 { return float64(c.Failed) / float64(max(c.Requests, 1)) }

// Quantile estimates the latency within which a share of the requests, from 0 to 1, was answered. The estimate lies in the same bucket
// as the true value. It is 0 without requests.
func (c Counts) Quantile(share float64) time.Duration {
	rank, lower := share*float64(c.Requests), time.Duration(0)
	for bucket, n := range c.Latency {
		if n > 0 && rank <= float64(n) {
			return lower + time.Duration(rank/float64(n)*float64(Bound(bucket)-lower))
		}
		rank, lower = rank-float64(n), Bound(bucket)
	}
	return 0
}
