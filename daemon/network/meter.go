package network

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/netstack/service"
)

// readEvery is the time between two readings of the sites' counters. Their process reports as often.
const readEvery = time.Second

// meter records the requests of this machine's sites. It has no timer while there are none.
type meter struct {
	sites     *sites.Process
	directory *service.Directory
	recorder  traffic.Recorder
	enabled   atomic.Bool
	started   chan struct{} // capacity 1: enabled was set
}

func newMeter(sites *sites.Process, directory *service.Directory) *meter {
	return &meter{sites: sites, directory: directory, started: make(chan struct{}, 1)}
}

// Traffic returns the counts of the recent requests to a follower's sites.
func Traffic(f *Follower) *traffic.Recorder { return &f.meter.recorder }

// AccessLog returns the last requests to a follower's sites.
func AccessLog(f *Follower) *traffic.AccessLog { return f.sites.AccessLog() }

func (m *meter) enable(on bool) {
	if was := m.enabled.Swap(on); on && !was {
		syncs.Signal(m.started)
	}
}

// Run reads the counters while the meter is enabled, until the context ends.
func (m *meter) Run(ctx context.Context) error {
	for syncs.Await(ctx, m.started) {
		for m.enabled.Load() {
			m.recorder.Record(time.Now(), m.sites.Report().Traffic, m.podOf)
			if !syncs.After(ctx, readEvery) {
				return nil
			}
		}
		m.recorder.Reset()
	}
	return nil
}

// podOf returns the series of a pod's sample, and false if the pod is gone or has no parent.
func (m *meter) podOf(sample traffic.Sample) (traffic.Series, bool) {
	s, _ := m.directory.Named(sample.Site.Namespace, sample.Service)
	p := podAt(m.directory, s, sample.Pod.Addr())
	parent, err := kinds.Catalog().KeyFromString(p.Parent)
	if err != nil {
		return traffic.Series{}, false
	}

	series := traffic.Series{Of: parent, Pod: p.Name}
	if p.Serving { // otherwise its containers may be those of an earlier spec
		series.Revision = p.Revision
	}
	return series, true
}

// podAt returns the pod of a service that has an address, or the zero value.
func podAt(directory *service.Directory, s service.Service, at netip.Addr) service.Pod {
	for _, e := range s.Endpoints {
		if e.Address == at || e.Second == at {
			p, _ := directory.Pod(api.Key{Kind: "Pod", Namespace: s.Namespace, Name: e.Pod})
			return p
		}
	}
	return service.Pod{}
}
