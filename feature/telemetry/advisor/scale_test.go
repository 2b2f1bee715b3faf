package advisor

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/kinds/deployment"
)

func drawScale(t *rapid.T) (s deployment.Scale, pods int64) {
	s.Min = rapid.Int64Range(1, 5).Draw(t, "min")
	s.Max = rapid.Int64Range(s.Min, 40).Draw(t, "max")
	s.Target = rapid.Int64Range(1, 100).Draw(t, "target")
	s.DownAfter = time.Duration(rapid.IntRange(10, 90).Draw(t, "downAfter")) * time.Second
	return s, rapid.Int64Range(s.Min, s.Max).Draw(t, "pods")
}

// follow returns the number of pods at first, and after each round.
func follow(s deployment.Scale, pods int64, loads []load) []int64 {
	var rounds []load
	all := []int64{pods}
	for _, l := range loads {
		l.pods = pods
		rounds = withRound(s, rounds, l)
		pods = decide(s, rounds).pods
		all = append(all, pods)
	}
	return all
}

func TestScalingKeepsItsLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, first := drawScale(t)
		var loads []load
		for range rapid.IntRange(1, 10).Draw(t, "phases") {
			least := rapid.Float64Range(0, 2*float64(s.Max*s.Target)).Draw(t, "load")
			doubtful := rapid.SampledFrom([]float64{0, 0, 0, 50, math.Inf(1)}).Draw(t, "doubtful")
			loads = append(loads, slices.Repeat([]load{{least: least, most: least + doubtful}}, rapid.IntRange(1, 25).Draw(t, "rounds"))...)
		}

		pods, changed, quiet := follow(s, first, loads), 0, roundsIn(s.DownAfter)
		for i := 1; i < len(pods); i++ {
			switch {
			case pods[i] < s.Min || pods[i] > s.Max:
				t.Fatalf("out of bounds: %v", pods)
			case pods[i] == pods[i-1]:
				continue
			case i-changed < upAfter, pods[i] < pods[i-1] && i-changed < quiet:
				t.Fatalf("round %d changes too early: %v", i, pods)
			case pods[i] < pods[i-1] && slices.ContainsFunc(loads[i-quiet:i], func(l load) bool { return math.IsInf(l.most, 1) }):
				t.Fatalf("round %d removes pods although figures were missing: %v", i, pods)
			case pods[i] > pods[i-1] && !overloaded(s, pods[i-1], mean(loads[:i], func(l load) float64 { return l.least })):
				t.Fatalf("round %d adds pods without a certain load: %v", i, pods)
			}
			changed = i
		}
	})
}

// A load that varies by up to 9% around any level never brings back a removed pod, and ends with pods that can bear it. One that varies
// by up to 5% moves their number in one direction only.
func TestScalingDoesNotFlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, first := drawScale(t)
		level := rapid.Float64Range(0, 1.5*float64(s.Max*s.Target)).Draw(t, "level")
		spread := rapid.SampledFrom([]float64{0.05, 0.09}).Draw(t, "spread")
		var loads []load
		for _, noise := range rapid.SliceOfN(rapid.Float64Range(1-spread, 1+spread), 60, 120).Draw(t, "noise") {
			loads = append(loads, load{least: level * noise, most: level * noise})
		}

		pods := follow(s, first, loads)
		added, removed := false, false
		for i := 1; i < len(pods); i++ {
			added, removed = added || pods[i] > pods[i-1], removed || pods[i] < pods[i-1]
			if removed && (pods[i] > pods[i-1] || (added && spread == 0.05)) {
				t.Fatalf("it flaps: %v", pods)
			}
		}

		last := pods[len(pods)-1]
		if (last < s.Max && overloaded(s, last, 0.91*level)) || last > podsFor(s, 1.09*level/(0.9*float64(s.Target))) {
			t.Fatalf("it ends with %d pods", last)
		}
	})
}

var web = api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}

func podKey(name string) api.Key { return api.Key{Kind: "Pod", Namespace: "default", Name: name} }

func TestLoadByCPU(t *testing.T) {
	uses := func(name string) *apiv1.ContainerUsage {
		return &apiv1.ContainerUsage{Key: rpc.KeyTo(podKey(name)), CpuMilli: 300}
	}
	result := telemetry.Result{Missing: map[string]string{"m3": "is away"}, Answers: map[string]*apiv1.Measurements{
		"m1": {Containers: []*apiv1.ContainerUsage{uses("busy"), uses("starting")}},
		"m2": {Containers: []*apiv1.ContainerUsage{uses("asleep")}}, // not its pod
	}}
	s := subject{scale: deployment.Scale{ByCPU: true}, pods: []pod{
		{podKey("busy"), "m1", true, true}, {podKey("starting"), "m1", true, false},
		{podKey("asleep"), "m1", true, true}, {key: podKey("unplaced")},
	}}
	if l, d := loadOf(s, result); l.least != 300 || l.most != 600 || d.why != "" {
		t.Errorf("got %+v, %v", l, d)
	}

	result.Answers["m1"].CpuError = "no cgroup"
	if l, d := loadOf(s, result); !math.IsInf(l.most, 1) || !strings.Contains(d.why, "no cgroup") {
		t.Errorf("with a failing runtime: %+v, %v", l, d)
	}
	result.Answers["m1"].CpuError = ""

	s.pods = append(s.pods, pod{podKey("away"), "m3", true, true})
	if l, d := loadOf(s, result); l.least != 300 || !math.IsInf(l.most, 1) || !strings.Contains(d.why, "m3 is away") {
		t.Errorf("with a pod on a silent machine: %+v, %v", l, d)
	}
}

func TestLoadByRequests(t *testing.T) {
	sent := &apiv1.Measurements{WindowMs: 5000, Requests: []*apiv1.RequestCounts{
		telemetry.Encode(traffic.Series{Of: web, Pod: "web-0"}, traffic.Counts{Started: 50}), // none has ended
	}}
	for _, tt := range []struct {
		what        string
		change      func(*subject, *telemetry.Result)
		least, most float64
		says        string
	}{
		{"all answer", func(*subject, *telemetry.Result) {}, 20, 20, ""},
		{"one is missing", func(_ *subject, r *telemetry.Result) { r.Missing["m3"] = "is away" }, 20, math.Inf(1), "m3 is away"},
		{"cut off", func(s *subject, _ *telemetry.Result) { s.isolated = true }, 20, math.Inf(1), "majority"},
		{"hearsay", func(_ *subject, r *telemetry.Result) { r.Members["m2"] = nil }, 10, 20, "rank member"},
		{"no site", func(s *subject, _ *telemetry.Result) { s.routed = false }, 20, math.Inf(1), "only sites count"},
		{"no ready pod", func(s *subject, _ *telemetry.Result) { s.pods = nil }, 20, math.Inf(1), ""},
	} {
		s := subject{key: web, scale: deployment.Scale{Target: 10}, replicas: 1, routed: true, pods: []pod{{ready: true}}}
		r := telemetry.Result{
			Answers: map[string]*apiv1.Measurements{"m1": sent, "m2": sent},
			Missing: map[string]string{}, Members: map[string]map[api.Key]telemetry.Parent{},
		}
		tt.change(&s, &r)
		if l, d := loadOf(s, r); l.least != tt.least || l.most != tt.most || !strings.Contains(d.why, tt.says) ||
			(d.why == "") != (tt.says == "") {
			t.Errorf("%s: %+v, %v", tt.what, l, d)
		}
	}
}
