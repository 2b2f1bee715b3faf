package telemetry

import (
	"maps"
	"math"
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry/history"
)

// Subject describes the object whose series are wanted.
type Subject struct {
	// Usage, Restarts, Requests and Disk select the series that fit it.
	Usage, Restarts, Requests, Disk bool
	// Hosts holds the machines that have the object, or one of its pods. No other member counts. If it is nil, each machine speaks of
	// itself, or of its own visitors.
	Hosts map[string]bool
	// Single says that one machine has the object at a time. The disks of two machines are then not added for the step of a move.
	Single bool
}

// maxValue keeps sums from overflowing.
const maxValue = 1e18

// Series adds up the machines' shares. Each series has a value for each step. missing names the machines that don't count, and why.
func (r Result) Series(of Subject, w history.Window) (list []*apiv1.Series, missing map[string]string) {
	missing = map[string]string{}
	maps.Copy(missing, r.Missing)
	sums := sums{points: w.Points, values: map[string][]float64{}}
	for _, name := range []string{CPU, Memory, Received, Sent, Restarts, ErrorRate, DiskUsed, DiskSize} {
		sums.values[name] = sums.gaps()
	}
	for bucket := range history.Buckets {
		sums.values[bucketName(bucket)] = make([]float64, w.Points)
	}

	var counted []string
	for _, machine := range slices.Sorted(maps.Keys(r.Answers)) {
		answer := r.Answers[machine]
		_, untrusted := r.Members[machine]
		switch {
		case !answer.GetHasHistory():
			missing[machine] = "runs an older release, which keeps no history"
		case !untrusted || of.Hosts == nil || of.Hosts[machine]:
			sums.add(answer.GetHistory(), of.Single)
			counted = append(counted, machine)
		case slices.ContainsFunc(answer.GetHistory(), isAboutObject):
			missing[machine] = "has the rank member, so its figures count only for what is placed on it now"
		}
	}

	for _, machine := range counted {
		if !of.Single && sums.bridge(r.Answers[machine].GetHistory(), w.Step) {
			missing[machine] = "has no figures for the latest steps, so its clock may be ahead"
		}
	}

	if of.Single { // the others have at most a part of the past
		maps.DeleteFunc(missing, func(machine, _ string) bool { return !of.Hosts[machine] && !r.Answers[machine].GetHasHistory() })
	}
	return sums.series(of), missing
}

// isAboutObject reports whether a series says more than that the machine has served no request.
func isAboutObject(s *apiv1.Series) bool { return s.GetName() != ErrorRate }

// sums has a row of values for each name that machines may send.
type sums struct {
	points int
	values map[string][]float64
}

func (s sums) gaps() []float64 { return slices.Repeat([]float64{math.NaN()}, s.points) }

func (s sums) add(share []*apiv1.Series, single bool) {
	seen := map[string]bool{}
	for _, series := range share {
		sum := s.values[series.GetName()]
		if len(sum) != len(series.GetValues()) || seen[series.GetName()] {
			continue
		}

		seen[series.GetName()] = true
		for i, v := range series.GetValues() {
			v = min(max(v, 0), maxValue)
			switch {
			case math.IsNaN(v):
			case math.IsNaN(sum[i]):
				sum[i] = v
			case single && (series.GetName() == DiskUsed || series.GetName() == DiskSize):
				sum[i] = max(sum[i], v)
			default:
				sum[i] += v
			}
		}
	}
}

func (s sums) series(of Subject) (list []*apiv1.Series) {
	put := func(wanted bool, names ...string) {
		for _, name := range names {
			if wanted {
				list = append(list, &apiv1.Series{Name: name, Values: s.values[name]})
			}
		}
	}

	s.deriveFromBuckets()
	for i, size := range s.values[DiskSize] {
		if size == 0 { // a volume without a size
			s.values[DiskSize][i] = math.NaN()
		}
	}

	put(of.Usage, CPU, Memory, Received, Sent)
	put(of.Restarts, Restarts)
	put(of.Requests, RequestRate, ErrorRate, LatencyP50, LatencyP99)
	put(of.Disk, DiskUsed, DiskSize)
	return list
}

// deriveFromBuckets computes the rate of requests, and their latencies.
func (s sums) deriveFromBuckets() {
	const resolution = 1 << 30 // the number of requests that stand for a step's histogram

	rate, p50, p99, failed := s.gaps(), s.gaps(), s.gaps(), s.values[ErrorRate]
	var buckets [history.Buckets][]float64
	for b := range buckets {
		buckets[b] = s.values[bucketName(b)]
	}

	for i := range s.points {
		if math.IsNaN(failed[i]) {
			continue
		}
		rate[i] = 0
		for _, bucket := range buckets {
			rate[i] += bucket[i]
		}
		failed[i] = min(failed[i], rate[i])
		if rate[i] == 0 {
			continue
		}

		var c traffic.Counts
		for b, bucket := range buckets {
			c.Latency[b] = int64(bucket[i] / rate[i] * resolution)
			c.Requests += c.Latency[b]
		}
		p50[i], p99[i] = c.Quantile(0.5).Seconds(), c.Quantile(0.99).Seconds()
	}
	s.values[RequestRate], s.values[LatencyP50], s.values[LatencyP99] = rate, p50, p99
}
