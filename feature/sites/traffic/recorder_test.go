package traffic

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"starling.dev/starling/api"
)

func counted(requests, failed int) (c Counts) {
	for i := range requests {
		c.Record(i < failed, time.Millisecond)
	}
	return c
}

func TestRecorderKeepsRecentRequests(t *testing.T) {
	shop, web := api.Key{Kind: "Site", Name: "shop"}, api.Key{Kind: "Deployment", Name: "web"}
	var r Recorder
	now := time.Unix(1000, 0)
	read := func(revision int64, c Counts) {
		now = now.Add(time.Second)
		samples := []Sample{{Site: shop, Path: "/", Counts: c}, {Site: shop, Path: "/", Pod: netip.MustParseAddrPort("[fd00::1]:80"), Counts: c}}
		r.Record(now, samples, func(Sample) (Series, bool) { return Series{Of: web, Pod: "web-0", Revision: revision}, true })
	}
	read(1, Counts{})
	read(1, counted(10, 1))
	read(2, counted(15, 1)) // the pod has changed in between
	read(2, counted(35, 3))
	read(2, counted(4, 0)) // the process has restarted

	got, covered := r.Recent(now.Add(-Memory))
	for series, want := range map[Series]Counts{
		{Of: shop, Path: "/"}:                counted(39, 3),
		{Of: web, Pod: "web-0", Revision: 1}: counted(10, 1),
		{Of: web, Pod: "web-0"}:              counted(5, 0),
		{Of: web, Pod: "web-0", Revision: 2}: counted(24, 2),
	} {
		if got[series] != want || covered != 4*time.Second {
			t.Errorf("%v: %v in %v, want %v in 4s", series, got[series], covered, want)
		}
	}

	for range 60 {
		read(2, counted(4, 0))
	}
	if got, covered := r.Recent(time.Time{}); len(got) > 0 || covered != Memory {
		t.Errorf("after a quiet minute: %v in %v", got, covered)
	}
}

func TestQuantileIsInTheBucketOfTheTrueValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		latencies := rapid.SliceOfN(rapid.Int64Range(1, int64(30*time.Second)), 1, 200).Draw(t, "latencies")
		var c Counts
		for _, l := range latencies {
			c.Record(false, time.Duration(l))
		}
		slices.Sort(latencies)

		median, got := time.Duration(latencies[(len(latencies)-1)/2]), c.Quantile(0.5)
		if got > max(2*median, Bound(0)) || (median > Bound(0) && got < median/2) {
			t.Fatalf("the median is %v, and its estimate %v", median, got)
		}
	})
}
