package metrics

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"starling.dev/starling/feature/sites/traffic"
)

// ContentType is that of the metrics' text.
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

// scrape collects the values of some families for one answer. Nothing is kept between answers.
type scrape struct {
	families []Family
	declared map[string]declared
	metrics  []prometheus.Metric
}

type declared struct {
	desc      *prometheus.Desc
	valueType prometheus.ValueType
}

func newScrape(families []Family) *scrape {
	types := map[dto.MetricType]prometheus.ValueType{
		dto.MetricType_GAUGE: prometheus.GaugeValue, dto.MetricType_COUNTER: prometheus.CounterValue,
		dto.MetricType_UNTYPED: prometheus.UntypedValue,
	}

	s := &scrape{families: families, declared: map[string]declared{}}
	for _, f := range families {
		s.declared[f.Name] = declared{prometheus.NewDesc(f.Name, f.Help, f.Labels, nil), types[f.Type]}
	}
	return s
}

// Describe implements [prometheus.Collector].
func (s *scrape) Describe(to chan<- *prometheus.Desc) {
	for _, d := range s.declared {
		to <- d.desc
	}
}

// Collect implements [prometheus.Collector].
func (s *scrape) Collect(to chan<- prometheus.Metric) {
	for _, m := range s.metrics {
		to <- m
	}
}

// set adds a value, unless its family is no part of the scrape, or a label is not valid UTF-8.
func (s *scrape) set(name string, value float64, labels ...string) {
	d, wanted := s.declared[name]
	if !wanted {
		return
	}
	if m, err := prometheus.NewConstMetric(d.desc, d.valueType, value, labels...); err == nil {
		s.metrics = append(s.metrics, m)
	}
}

// setPositive is like set, for a limit or a size of which 0 means none.
func (s *scrape) setPositive(name string, value float64, labels ...string) {
	if value > 0 {
		s.set(name, value, labels...)
	}
}

func (s *scrape) setBool(name string, is bool, labels ...string) {
	value := 0.0
	if is {
		value = 1
	}
	s.set(name, value, labels...)
}

// setTime adds a time in Unix seconds, or 0 for the zero time.
func (s *scrape) setTime(name string, t time.Time, labels ...string) {
	s.set(name, float64(max(t.Unix(), 0)), labels...)
}

func (s *scrape) setLatencies(name string, c traffic.Counts, labels ...string) {
	buckets, below := map[float64]uint64{}, uint64(0)
	for bucket, n := range c.Latency[:len(c.Latency)-1] { // the last one has no upper bound
		below += uint64(n)
		buckets[traffic.Bound(bucket).Seconds()] = below
	}

	if m, err := prometheus.NewConstHistogram(s.declared[name].desc, uint64(c.Requests), c.Waited.Seconds(), buckets, labels...); err == nil {
		s.metrics = append(s.metrics, m)
	}
}

// text returns the families in Prometheus' text format. One without values is still announced.
func (s *scrape) text() ([]byte, error) {
	registry := prometheus.NewRegistry()
	if err := registry.Register(s); err != nil {
		return nil, fmt.Errorf("declare the metrics: %w", err)
	}
	gathered, _ := registry.Gather() // it leaves out only the second of two values with the same labels

	var text bytes.Buffer
	for _, f := range s.families {
		i := slices.IndexFunc(gathered, func(g *dto.MetricFamily) bool { return g.GetName() == f.Name })
		if i < 0 {
			fmt.Fprintf(&text, "# HELP %s %s\n# TYPE %s %s\n", f.Name, f.Help, f.Name, bytes.ToLower([]byte(f.Type.String())))
			continue
		}

		for _, m := range gathered[i].GetMetric() {
			slices.SortFunc(m.Label, func(a, b *dto.LabelPair) int {
				return slices.Index(f.Labels, a.GetName()) - slices.Index(f.Labels, b.GetName())
			})
		}
		if _, err := expfmt.MetricFamilyToText(&text, gathered[i]); err != nil {
			return nil, fmt.Errorf("write %s: %w", f.Name, err)
		}
	}
	return text.Bytes(), nil
}
