package telemetry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
)

// Result holds the answers of all machines to one request. Each machine of the cluster is in either Answers or Missing.
type Result struct {
	Answers map[string]*apiv1.Measurements
	// Missing says for each machine without an answer why, as a clause that follows its name.
	Missing map[string]string
	// Members has an entry for each machine with the rank member: the parent of each pod that is placed on it.
	Members map[string]map[api.Key]Parent
}

// Parent is the object and the revision that a pod's spec names.
type Parent struct {
	Object   string
	Revision int64
}

// Gaps returns the machines whose counts of requests are missing or incomplete, and why, in the form of Missing.
func (r Result) Gaps() map[string]string {
	gaps := map[string]string{}
	maps.Copy(gaps, r.Missing)
	for machine, answer := range r.Answers {
		if answer.GetIncomplete() {
			gaps[machine] = tooMany
		}
	}
	return gaps
}

const tooMany = "has more figures than fit into one answer"

// Requests is one machine's count of a series.
type Requests struct {
	traffic.Series
	traffic.Counts
	Machine string
	// PerSecond is the rate of the requests that have ended, and Load that of the attempts that have begun.
	PerSecond, Load float64
	Hearsay         bool
}

// Bounds of an answer, which keep sums from overflowing.
const (
	maxCount  = 1 << 32
	maxSeries = 1 << 14
)

// Encode returns the counts of a series in the form of the API.
func Encode(s traffic.Series, c traffic.Counts) *apiv1.RequestCounts {
	return &apiv1.RequestCounts{
		Of:   rpc.KeyTo(s.Of),
		Path: s.Path, Pod: s.Pod, Revision: s.Revision, Failed: c.Failed, Latency: c.Latency[:], Started: c.Started,
	}
}

// decode returns counts that are consistent, whatever was sent.
func decode(in *apiv1.RequestCounts) (s traffic.Series, c traffic.Counts) {
	copy(c.Latency[:], in.GetLatency())
	for i, n := range c.Latency {
		c.Latency[i] = min(max(n, 0), maxCount)
		c.Requests += c.Latency[i]
	}
	c.Failed = min(max(in.GetFailed(), 0), c.Requests)
	c.Started = min(max(in.GetStarted(), 0), maxCount)
	return traffic.Series{Of: rpc.KeyOf(in.GetOf()), Path: in.GetPath(), Pod: in.GetPod(), Revision: in.GetRevision()}, c
}

// Requests returns the counts of a site's routes, or of a deployment's pods, sorted by machine.
func (r Result) Requests(of api.Key) (list []Requests) {
	for _, machine := range slices.Sorted(maps.Keys(r.Answers)) {
		answer := r.Answers[machine]
		seconds := max(float64(answer.GetWindowMs())/1000, 1)
		own, untrusted := r.Members[machine]

		for _, in := range answer.GetRequests()[:min(len(answer.GetRequests()), maxSeries)] {
			if rpc.KeyOf(in.GetOf()) != of {
				continue
			}
			series, counts := decode(in)
			parent := own[api.Key{Kind: "Pod", Namespace: of.Namespace, Name: series.Pod}]
			hearsay := untrusted && parent.Object != of.String()
			if untrusted && !hearsay && series.Revision != parent.Revision {
				series.Revision = 0 // the pod has changed since, or the member lies
			}
			list = append(list, Requests{
				Series: series, Counts: counts, Machine: machine, Hearsay: hearsay,
				PerSecond: float64(counts.Requests) / seconds, Load: float64(counts.Started) / seconds,
			})
		}
	}
	return list
}

// CPU returns the thousandths of a core that a pod's containers have used. A pod without running containers, such as one that
// sleeps, has used none. If it may have used more, gap says why, in the form of Missing.
func (r Result) CPU(pod api.Key, machine string) (milli int64, gap string) {
	answer, answered := r.Answers[machine]
	for _, u := range answer.GetContainers() {
		if rpc.KeyOf(u.GetKey()) == pod {
			milli += min(max(u.GetCpuMilli(), 0), maxCount)
		}
	}

	switch {
	case !answered:
		gap = cmp.Or(r.Missing[machine], "has left the cluster")
	case answer.GetCpuError() != "":
		gap = fmt.Sprintf("failed to measure its containers (%.200s)", answer.GetCpuError())
	case answer.GetIncomplete():
		gap = tooMany
	}
	return milli, gap
}

// Routes sums up the requests of a site by route. Each machine speaks of its own visitors.
func (r Result) Routes(site api.Key) *apiv1.Traffic {
	list := r.Requests(site)
	for i := range list {
		list[i].Revision = 0
	}
	return summarize(list, r.Gaps())
}

// Revisions sums up the attempts at a deployment's pods by revision, without hearsay.
func (r Result) Revisions(deployment api.Key) *apiv1.Traffic {
	var list []Requests
	missing := r.Gaps()

	for _, one := range r.Requests(deployment) {
		one.Path = ""
		if one.Hearsay {
			missing[one.Machine] = "has the rank member, so only its requests to its own pods count"
		} else if one.Revision > 0 && one.Requests > 0 {
			list = append(list, one)
		}
	}
	return summarize(list, missing)
}

func summarize(list []Requests, missing map[string]string) *apiv1.Traffic {
	sums := map[traffic.Series]Requests{}
	for _, one := range list {
		row := traffic.Series{Path: one.Path, Revision: one.Revision}
		sums[row] = Requests{Counts: sums[row].Plus(one.Counts), PerSecond: sums[row].PerSecond + one.PerSecond}
	}

	out := &apiv1.Traffic{WindowMs: traffic.Memory.Milliseconds(), Missing: missing}
	for row, sum := range sums {
		out.Figures = append(out.Figures, &apiv1.TrafficFigures{
			Path: row.Path, Revision: row.Revision, Requests: sum.Requests, Failed: sum.Failed, PerSecond: sum.PerSecond,
			ErrorRate: sum.ErrorRate(), P50Ms: millis(sum.Quantile(0.5)), P99Ms: millis(sum.Quantile(0.99)),
		})
	}
	slices.SortFunc(out.Figures, func(a, b *apiv1.TrafficFigures) int {
		return cmp.Or(cmp.Compare(a.GetPath(), b.GetPath()), cmp.Compare(a.GetRevision(), b.GetRevision()))
	})
	return out
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
