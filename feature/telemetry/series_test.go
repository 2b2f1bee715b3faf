package telemetry

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry/history"
)

var threeSteps = history.Window{Start: time.Unix(1500, 0), Step: history.FineStep, Points: 3}

// answerOf returns the answer of a machine that has measured one step for each item. A nil item means nothing of the object.
func answerOf(t *testing.T, of api.Key, part history.Part, steps ...[]float64) *apiv1.Measurements {
	store := history.New(t.TempDir())
	for i, totals := range steps {
		samples := []history.Sample{{Track: history.Track{Part: history.Usage}, Point: history.Point{Seconds: 10}}}
		if totals != nil {
			samples = append(samples, history.Sample{Track: history.Track{Of: of, Part: part}, Point: history.Point{Seconds: 10, Totals: totals}})
		}
		store.Add(threeSteps.Start.Add(time.Duration(i)*threeSteps.Step), samples)
	}
	return shareOf(t, store, of)
}

func shareOf(t *testing.T, store *history.Store, of api.Key) *apiv1.Measurements {
	share, err := Share(t.Context(), store, Query(of, threeSteps))
	if err != nil {
		t.Fatal(err)
	}
	return &apiv1.Measurements{History: share, HasHistory: true}
}

func expectSeries(t *testing.T, list []*apiv1.Series, name, want string) {
	t.Helper()
	i := slices.IndexFunc(list, func(s *apiv1.Series) bool { return s.GetName() == name })
	if i < 0 {
		t.Fatalf("%s is missing in %v", name, list)
	}
	if got := fmt.Sprintf("%.3g", list[i].GetValues()); got != want {
		t.Errorf("%s is %s, want %s", name, got, want)
	}
}

func TestSharesOfMachinesAreAdded(t *testing.T) {
	list, missing := Result{Missing: map[string]string{"m4": "is away"}, Answers: map[string]*apiv1.Measurements{
		"m1": answerOf(t, web, history.Usage, nil, []float64{history.CPU: 10}, []float64{history.CPU: 10}),
		"m2": answerOf(t, web, history.Usage, nil, []float64{history.CPU: 5, history.Restarts: 2}), // its last step has not begun
		"m3": {},
	}}.Series(Subject{Usage: true, Restarts: true}, threeSteps)

	expectSeries(t, list, CPU, "[NaN 1.5 1.5]")
	expectSeries(t, list, Restarts, "[NaN 2 0]")
	if len(list) != 5 || len(missing) != 2 || missing["m3"] == "" {
		t.Errorf("got %v, without %v", list, missing)
	}
}

func TestLatenciesAreThoseOfAllRequests(t *testing.T) {
	list, _ := Result{Answers: map[string]*apiv1.Measurements{
		"m1": answerOf(t, shop, history.Requests, []float64{history.FirstBucket + 2: 980}, nil, nil),
		"m2": answerOf(t, shop, history.Requests, []float64{history.Failed: 10, history.FirstBucket + 12: 20}, nil, nil),
	}}.Series(Subject{Requests: true}, threeSteps)

	expectSeries(t, list, RequestRate, "[100 0 0]")
	expectSeries(t, list, ErrorRate, "[1 0 0]")
	expectSeries(t, list, LatencyP50, "[0.000755 NaN NaN]")
	expectSeries(t, list, LatencyP99, "[0.768 NaN NaN]")
}

func TestMemberCountsOnlyForWhatItHosts(t *testing.T) {
	one := []float64{history.CPU: 10}
	list, missing := Result{
		Members: map[string]map[api.Key]Parent{"host": {}, "liar": {}, "other": {}},
		Answers: map[string]*apiv1.Measurements{
			"host": answerOf(t, web, history.Usage, one, one, one), "liar": answerOf(t, web, history.Usage, one, one, one),
			"other": answerOf(t, web, history.Usage, nil, nil, nil),
		},
	}.Series(Subject{Usage: true, Hosts: map[string]bool{"host": true}}, threeSteps)

	expectSeries(t, list, CPU, "[1 1 1]")
	if len(missing) != 1 || missing["liar"] == "" {
		t.Errorf("missing: %v", missing)
	}
}

func TestMovedVolumeIsNotCountedTwice(t *testing.T) {
	data, used := api.Key{Kind: "Volume", Namespace: "default", Name: "data"}, []float64{history.DiskUsed: 70}
	list, missing := Result{Missing: map[string]string{"m3": "is away"}, Answers: map[string]*apiv1.Measurements{
		"m1": answerOf(t, data, history.Disk, used, used, nil), "m2": answerOf(t, data, history.Disk, nil, used, used),
	}}.Series(Subject{Disk: true, Single: true, Hosts: map[string]bool{"m2": true}}, threeSteps)

	expectSeries(t, list, DiskUsed, "[7 7 7]")
	expectSeries(t, list, DiskSize, "[NaN NaN NaN]")
	if len(missing) != 0 {
		t.Errorf("missing: %v", missing)
	}
}

func TestLongestShareFitsAnAnswerAndLongerOnesAreRefused(t *testing.T) {
	store, now := history.New(t.TempDir()), time.Now()
	for _, part := range []history.Part{history.Usage, history.Disk, history.Requests} {
		all := history.Point{Seconds: 1, Totals: slices.Repeat([]float64{1}, history.FirstBucket+history.Buckets)}
		store.Add(now, []history.Sample{{Track: history.Track{Part: part}, Point: all}})
	}

	q := Query(api.Key{}, history.WindowSince(time.Time{}, now))
	share, err := Share(t.Context(), store, q)
	if size := proto.Size(&apiv1.Measurements{History: share}); err != nil || len(share) != 26 || size > MaxAnswer {
		t.Errorf("%d series have %d bytes: %v", len(share), size, err)
	}
	q.Points++
	if _, err := Share(t.Context(), store, q); api.CodeOf(err) != api.Invalid {
		t.Errorf("a longer window: %v", err)
	}
}

func FuzzShare(f *testing.F) {
	odd := []float64{math.Inf(1), -1, math.MaxFloat64}
	seed, _ := proto.Marshal(&apiv1.Measurements{HasHistory: true, History: []*apiv1.Series{
		{Name: CPU, Values: odd}, {Name: ErrorRate, Values: odd}, {Name: bucketName(3), Values: odd}, {Name: Memory, Values: odd[:1]},
	}})
	f.Add(seed)
	f.Fuzz(func(t *testing.T, raw []byte) {
		answer := &apiv1.Measurements{}
		if proto.Unmarshal(raw, answer) != nil {
			return
		}
		r := Result{Answers: map[string]*apiv1.Measurements{"m1": answer, "m2": answer}}
		list, _ := r.Series(Subject{Usage: true, Restarts: true, Requests: true, Disk: true}, threeSteps)
		for _, s := range list {
			if len(s.GetValues()) != 3 || slices.ContainsFunc(s.GetValues(), func(v float64) bool { return v < 0 || math.IsInf(v, 0) }) {
				t.Errorf("got %v", s)
			}
		}
	})
}

func TestWorkloadThatMovesWithinAStepCountsOnce(t *testing.T) {
	answers := map[string]*apiv1.Measurements{}
	for machine, seconds := range map[string]float64{"m1": 5, "m2": 10} {
		store := history.New(t.TempDir())
		store.Add(threeSteps.Start, []history.Sample{
			{Track: history.Track{Part: history.Usage}, Point: history.Point{Seconds: 15}},
			{Track: history.Track{Of: web, Part: history.Usage}, Point: history.Point{Seconds: seconds, Totals: []float64{seconds, 6 * seconds}}},
		})
		answers[machine] = shareOf(t, store, web)
	}

	for _, single := range []bool{false, true} {
		list, _ := Result{Answers: answers}.Series(Subject{Usage: true, Single: single}, threeSteps)
		expectSeries(t, list, CPU, "[1 NaN NaN]")
		expectSeries(t, list, Memory, "[6 NaN NaN]")
	}
}

func TestRequestsThatFoundNoRoomAreAGap(t *testing.T) {
	busy := history.Point{Seconds: 15, Totals: slices.Repeat([]float64{15}, history.FirstBucket+history.Buckets)}
	samples := []history.Sample{{Track: history.Track{Part: history.Usage}, Point: history.Point{Seconds: 15}}}
	site := func(i int) api.Key { return api.Key{Kind: "Site", Namespace: "default", Name: fmt.Sprintf("s%04d", i)} }
	for i := range 4000 {
		samples = append(samples, history.Sample{Track: history.Track{Of: site(i), Part: history.Requests}, Point: busy})
	}

	store := history.New(t.TempDir())
	store.Add(threeSteps.Start, samples)
	store.Add(threeSteps.Start.Add(threeSteps.Step), samples[:1])
	if err := store.Save(t.Context(), threeSteps.Start.Add(time.Minute)); err != nil || store.Dropped() == 0 {
		t.Fatalf("%d tracks were dropped: %v", store.Dropped(), err)
	}

	for i, want := range map[int]string{0: "[1 0 0]", 3999: "[NaN 0 0]"} {
		list, _ := Result{Answers: map[string]*apiv1.Measurements{"m1": shareOf(t, store, site(i))}}.Series(Subject{Requests: true}, threeSteps)
		expectSeries(t, list, ErrorRate, want)
	}
}
