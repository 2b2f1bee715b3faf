package telemetry

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
)

var (
	shop = api.Key{Kind: "Site", Namespace: "default", Name: "shop"}
	web  = api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}
)

func counts(s traffic.Series, requests, failed int) *apiv1.RequestCounts {
	var c traffic.Counts
	for i := range requests {
		c.Record(i < failed, time.Millisecond)
	}
	return Encode(s, c)
}

func TestRatesOfMachinesAreAdded(t *testing.T) {
	route := traffic.Series{Of: shop, Path: "/"}
	got := Result{Missing: map[string]string{"m3": "is away"}, Answers: map[string]*apiv1.Measurements{
		"m1": {WindowMs: 60_000, Requests: []*apiv1.RequestCounts{counts(route, 600, 7)}},
		"m2": {WindowMs: 10_000, Requests: []*apiv1.RequestCounts{counts(route, 100, 0)}}, // it has just started
	}}.Routes(shop)

	f := got.GetFigures()[0]
	if f.GetRequests() != 700 || f.GetPerSecond() != 20 || f.GetErrorRate() != 0.01 || got.GetMissing()["m3"] == "" {
		t.Errorf("got %v", got)
	}
}

func TestMemberCountsOnlyForItsOwnPods(t *testing.T) {
	got := Result{
		Members: map[string]map[api.Key]Parent{"m2": {{Kind: "Pod", Namespace: "default", Name: "web-0"}: {web.String(), 1}}},
		Answers: map[string]*apiv1.Measurements{"m2": {Requests: []*apiv1.RequestCounts{
			counts(traffic.Series{Of: web, Pod: "web-0", Revision: 1}, 10, 0),
			counts(traffic.Series{Of: web, Pod: "web-0", Revision: 2}, 500, 500), // its pod has another revision
			counts(traffic.Series{Of: web, Pod: "web-1", Revision: 2}, 500, 500),
		}}},
	}.Revisions(web)

	if len(got.GetFigures()) != 1 || got.GetFigures()[0].GetRevision() != 1 || got.GetMissing()["m2"] == "" {
		t.Errorf("got %v", got)
	}
}

func FuzzAnswer(f *testing.F) {
	odd := counts(traffic.Series{Of: shop, Path: "/"}, 0, 0)
	odd.Failed, odd.Latency = 9, []int64{math.MaxInt64, math.MaxInt64, -1}
	seed, _ := proto.Marshal(&apiv1.Measurements{
		WindowMs: -1, Requests: []*apiv1.RequestCounts{odd}, Accesses: []*apiv1.LogLine{{Line: []byte("a\n\x1b[2J"), Machine: "m1"}},
	})
	f.Add(seed)

	f.Fuzz(func(t *testing.T, raw []byte) {
		answer := &apiv1.Measurements{}
		if proto.Unmarshal(raw, answer) != nil {
			return
		}
		r := Result{Answers: map[string]*apiv1.Measurements{"m2": answer}}
		for _, row := range r.Routes(shop).GetFigures() {
			if row.GetFailed() < 0 || row.GetFailed() > row.GetRequests() || !(row.GetPerSecond() >= 0) || row.GetP50Ms() > row.GetP99Ms() {
				t.Errorf("got %v", row)
			}
		}
		for _, l := range new(AccessReader).Take(r, time.Unix(1, 0)) {
			if l.GetMachine() != "m2" || strings.ContainsAny(string(l.GetLine()), "\n\x1b") {
				t.Errorf("got %v", l)
			}
		}
	})
}

func TestAccessLogsEndAtATime(t *testing.T) {
	kept := &apiv1.Measurements{Skipped: 7}
	for s := int64(3); s <= 6; s++ {
		kept.Accesses = append(kept.Accesses, &apiv1.LogLine{TimeNs: s * 1e9, Line: fmt.Append(nil, s)})
	}

	for until, want := range map[int64]string{6: "4 5", 2: "7 requests of m1 are skipped"} {
		reader := AccessReader{Tail: 2, Until: time.Unix(until, 0)}
		var got []string
		for _, l := range reader.Take(Result{Answers: map[string]*apiv1.Measurements{"m1": kept}}, time.Unix(100, 0)) {
			got = append(got, string(l.GetLine()))
		}
		if text, _, _ := strings.Cut(strings.Join(got, " "), ":"); text != want {
			t.Errorf("until second %d: got %q, want %q", until, got, want)
		}
	}
}

func TestAccessLogsAreMergedByTime(t *testing.T) {
	at := func(skipped int64, seconds ...int64) *apiv1.Measurements {
		m := &apiv1.Measurements{Skipped: skipped}
		for _, s := range seconds {
			m.Accesses = append(m.Accesses, &apiv1.LogLine{TimeNs: s * 1e9, Line: fmt.Append(nil, s)})
		}
		return m
	}
	type answers = map[string]*apiv1.Measurements
	away := map[string]string{"m2": "is away"}

	reader := AccessReader{Tail: 3, Since: time.Unix(0, 0)}
	for i, step := range []struct {
		result Result
		want   string
	}{
		{Result{Answers: answers{"m1": at(50, 1, 3, 5), "m2": at(0, 2, 4)}}, "3 4 5"},
		{Result{Answers: answers{"m1": at(0, 7), "m2": at(0)}}, ""},
		{Result{Answers: answers{"m1": at(0), "m2": at(0, 6, 8)}}, "6 7"},
		{Result{Answers: answers{"m1": at(0)}, Missing: away}, "the requests of m2 are missing: it is away 8"},
		{Result{Answers: answers{"m1": at(0)}, Missing: away}, ""},
		{
			Result{Answers: answers{"m1": at(0), "m2": at(12, 9)}},
			"m2 answers again 12 requests of m2 are skipped: a machine passes on at most the last 1000 of each site",
		},
		{Result{Answers: answers{"m1": at(0), "m2": at(0)}}, "9"},
	} {
		var got []string
		for _, l := range reader.Take(step.result, time.Unix(100, 0)) {
			got = append(got, string(l.GetLine()))
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("result %d: %q, want %q", i, got, step.want)
		}
	}
}

func TestLongAnswerIsShortenedAndSaysSo(t *testing.T) {
	log := &apiv1.Measurements{Accesses: slices.Repeat([]*apiv1.LogLine{{Line: make([]byte, 2000)}}, traffic.Kept)}
	Fit(log)
	if kept := int64(len(log.Accesses)); proto.Size(log) > MaxAnswer || kept == 0 || kept+log.Skipped != traffic.Kept || log.Incomplete {
		t.Errorf("%d bytes, with %d lines and %d skipped", proto.Size(log), kept, log.Skipped)
	}

	many := &apiv1.Measurements{Requests: slices.Repeat([]*apiv1.RequestCounts{counts(traffic.Series{Of: shop}, 1, 0)}, 50_000)}
	Fit(many)
	got := Result{Answers: map[string]*apiv1.Measurements{"m1": many}}.Routes(shop)
	if proto.Size(many) > MaxAnswer || len(got.GetFigures()) != 1 || got.GetMissing()["m1"] == "" {
		t.Errorf("%d bytes: %v", proto.Size(many), got)
	}
}
