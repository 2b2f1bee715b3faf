package metrics

import (
	"context"
	"slices"
	"time"

	dto "github.com/prometheus/client_model/go"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Source has the parts of a peer from which the metrics come.
type Source struct {
	Core     *peer.Driver
	Problems func(context.Context) ([]finding.Problem, error)
	// Observed returns the findings that the reachable machines have spread. It asks none of them.
	Observed func(self string) []finding.Finding
	// Meter is nil for a peer without a machine. Sites and Copies are not called then.
	Meter *usage.Meter
	Sites Sites
	// Copies returns when each of this machine's copies of volumes was last current.
	Copies func(context.Context) map[api.Key]time.Time
}

// Sites returns the sites that this machine serves.
type Sites func() []sites.Site

// All returns the metrics of the machine and of the cluster, in Prometheus' text format.
func (src Source) All(ctx context.Context) ([]byte, error) {
	return src.text(ctx, &knownProblems{}, func(bool) []Family { return OfCluster() })
}

// forPort is like All, but has the metrics of the cluster only on the reporter.
func (src Source) forPort(ctx context.Context, known *knownProblems) ([]byte, error) {
	return src.text(ctx, known, func(reports bool) []Family {
		if !reports {
			return nil
		}

		families := OfCluster()
		for i, f := range families {
			if slices.Contains(f.Labels, "quantile") {
				families[i].Type = dto.MetricType_UNTYPED // promtool refuses a gauge with this label
			}
		}
		return families
	})
}

// text returns the machine's metrics, and those of the cluster that choose returns.
func (src Source) text(ctx context.Context, known *knownProblems, choose func(reports bool) []Family) ([]byte, error) {
	var s *scrape
	var self string
	var ofCluster []Family
	var basis []string
	err := src.Core.Query(ctx, func(c *peer.Core) {
		self = c.Self().Name
		observed := src.Observed(self)
		reports := reporter(c, failedPorts(observed)) == self
		ofCluster = choose(reports)

		s = newScrape(slices.Concat(ofCluster, OfMachine()))
		s.setBool("starling_reporter", reports, self)
		addPeer(s, c)
		if ofCluster != nil {
			addCluster(s, c)
			basis = basisOf(c.Figures()["entries"], c.Members(), observed)
		}
	})
	if err != nil {
		return nil, err
	}

	if ofCluster != nil {
		problems, err := known.of(ctx, basis, time.Now(), src.Problems)
		if err != nil {
			return nil, err
		}
		addProblems(s, problems)
	}
	if err := src.addMeasured(ctx, s, self); err != nil {
		return nil, err
	}
	return s.text()
}

func (src Source) addMeasured(ctx context.Context, s *scrape, self string) error {
	if src.Meter == nil {
		return nil
	}
	reading, err := src.Meter.Current(ctx)
	if err != nil {
		return err
	}

	addMachine(s, self, reading)
	for _, p := range reading.Pods {
		addPod(s, self, p, src.Meter)
	}
	for _, k := range src.Meter.Ended(reading) {
		addKills(s, k.Kills, append(podLabels(self, k.Pod, k.Owner), k.Container))
	}
	for _, served := range src.Sites() {
		addSite(s, self, served, reading.Requests)
	}
	for key, at := range src.Copies(ctx) {
		s.setTime("starling_volume_copy_timestamp_seconds", at, self, key.Namespace, key.Name)
	}
	return nil
}

// machines returns the objects of the machines that belong to the cluster.
func machines(c *peer.Core) (list []*lifecycle.Object) {
	cluster := c.Cluster(nil)
	for _, o := range c.Objects("Machine") {
		if cluster.Belongs(o.Key.Name) {
			list = append(list, o)
		}
	}
	return list
}

// reporter returns the first machine by name that has its port open and is reachable, or "". Managers come before members.
// failed holds the machines whose port is open only by their spec.
func reporter(c *peer.Core, failed map[string]bool) (name string) {
	open := map[string]bool{}
	for _, o := range machines(c) {
		_, open[o.Key.Name] = machine.MetricsOf(o.Fields)
	}

	for _, m := range c.Members() {
		switch {
		case !m.Alive || !open[m.Name] || failed[m.Name]:
		case c.Trust().IsManager(m.ID):
			return m.Name
		case name == "":
			name = m.Name
		}
	}
	return name
}
