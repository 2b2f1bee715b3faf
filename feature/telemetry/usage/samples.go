package usage

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry/history"
)

// samples returns the history's samples for the time between two readings.
func samples(last, now Reading) []history.Sample {
	passed := now.At.Sub(last.At)
	all := sampleList{seconds: passed.Seconds(), index: map[history.Track]int{}}

	m := now.Machine.Since(last.Machine)
	all.add(api.Key{}, history.Usage, false, []float64{
		history.CPU: m.CPU.Seconds(), history.Memory: all.during(m.Memory),
		history.Received: float64(m.Network.Received), history.Sent: float64(m.Network.Sent), history.Restarts: 0,
	})
	all.addDisk(api.Key{}, m.DiskUsed, m.DiskSize)

	for _, v := range now.Volumes {
		all.addDisk(v.Key, v.Used, v.Size)
	}
	for series, counts := range now.Requests {
		all.addRequests(series, counts.Since(last.Requests[series]))
	}
	for id, p := range now.Pods {
		all.addPod(p, last.Pods[id], now.At, passed)
	}
	return all.list
}

// sampleList has one sample for each track, all of the same seconds.
type sampleList struct {
	seconds float64
	list    []history.Sample
	index   map[history.Track]int
}

// add adds totals to a track's sample. They must not be more than the first ones of that track.
func (s *sampleList) add(of api.Key, part history.Part, minor bool, totals []float64) {
	track := history.Track{Of: of, Part: part}
	i, known := s.index[track]
	if !known {
		i, s.index[track] = len(s.list), len(s.list)
		point := history.Point{Seconds: s.seconds, Totals: make([]float64, len(totals))}
		s.list = append(s.list, history.Sample{Track: track, Point: point, Minor: minor})
	}

	for j, total := range totals {
		s.list[i].Totals[j] += total
	}
}

// during returns the total of a level that lasts for the samples' seconds.
func (s *sampleList) during(level int64) float64 { return float64(level) * s.seconds }

func (s *sampleList) addDisk(of api.Key, used, size int64) {
	s.add(of, history.Disk, false, []float64{history.DiskUsed: s.during(used), history.DiskSize: s.during(size)})
}

func (s *sampleList) addRequests(series traffic.Series, c traffic.Counts) {
	if c.Requests == 0 {
		return
	}

	totals := []float64{history.Failed: float64(c.Failed)}
	for _, n := range c.Latency {
		totals = append(totals, float64(n))
	}
	s.add(series.Of, history.Requests, false, totals)
	if series.IsRoute() {
		s.add(api.Key{}, history.Requests, false, totals)
	}
}

// addPod adds a pod's usage to its own track, and to that of its owner. The latter goes on when the pod is replaced.
func (s *sampleList) addPod(p, last Pod, now time.Time, passed time.Duration) {
	link := p.Network.Since(last.Network)
	totals := []float64{history.Received: float64(link.Received), history.Sent: float64(link.Sent), history.Restarts: 0}
	for _, c := range p.Containers {
		before := last.container(c.Name)
		totals[history.CPU] += c.cores(before, now, passed) * s.seconds
		totals[history.Memory] += s.during(c.Memory)
		if before.Name != "" {
			totals[history.Restarts] += float64(max(c.Restarts-before.Restarts, 0))
		}
	}

	owned := p.Owner != (api.Key{})
	s.add(p.Key, history.Usage, owned, totals)
	if owned {
		s.add(p.Owner, history.Usage, false, totals)
	}
	s.add(api.Key{}, history.Usage, false, []float64{history.Restarts: totals[history.Restarts]})
}
