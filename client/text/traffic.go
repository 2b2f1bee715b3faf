package text

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// Traffic lists the recent requests by route or by revision, and the machines that are left out. It returns "" for nil.
func (s Style) Traffic(t *apiv1.Traffic) string {
	if t == nil {
		return ""
	}

	window := Age(time.Duration(t.GetWindowMs()) * time.Millisecond)
	out := "no requests through sites were counted in the last " + window + "\n"
	if len(t.GetFigures()) > 0 {
		out = "requests in the last " + window + ":\n" + s.indentedTable(trafficRows(t.GetFigures()))
	}
	for _, machine := range slices.Sorted(maps.Keys(t.GetMissing())) {
		out += fmt.Sprintf("  requests are missing: %s %s\n", machine, t.GetMissing()[machine])
	}
	return out
}

func trafficRows(figures []*apiv1.TrafficFigures) [][]string {
	rows := [][]string{{"ROUTE", "REQUESTS", "PER SECOND", "FAILED", "P50", "P99"}}
	if figures[0].GetRevision() > 0 {
		rows[0][0] = "REVISION"
	}

	for _, f := range figures {
		failed := "0"
		if f.GetFailed() > 0 {
			failed = fmt.Sprintf("%d (%.1f%%)", f.GetFailed(), 100*f.GetErrorRate())
		}
		rows = append(rows, []string{
			cmp.Or(f.GetPath(), strconv.FormatInt(f.GetRevision(), 10)), strconv.FormatInt(f.GetRequests(), 10),
			fmt.Sprintf("%.1f", f.GetPerSecond()), failed, latency(f.GetP50Ms()), latency(f.GetP99Ms()),
		})
	}
	return rows
}

func latency(ms float64) string {
	if ms < 10 {
		return fmt.Sprintf("%.1fms", ms)
	}
	return tookMs(int64(ms))
}
