package checks

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/telemetry/traffic"
	sitekind "starling.dev/starling/kinds/site"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// This file reports routes that serve, but badly.

const (
	// qualityWindow is the least time whose requests are judged, and fewestRequests their least number.
	qualityWindow  = time.Minute
	fewestRequests = 5
	// A route fails some requests from this number and this share on.
	someFailures = 3
	someShare    = 0.02
	// A route is slow if its median is slowMedian. From slowerMedian on, it is enough that it has grown by slowerFactor.
	slowMedian   = time.Second
	slowerMedian = 50 * time.Millisecond
	slowerFactor = 3
)

// Disagreements reports the routes whose pods answer the same request differently. A visitor can feign that, so these are notices.
func Disagreements(report site.Report, directory *service.Directory) (found []*apiv1.Finding) {
	for _, r := range report.Disagreeing {
		refusing, _ := podAt(directory, r.Refusing)
		serving, _ := podAt(directory, r.Serving)
		names := []string{refusing, serving}
		slices.Sort(names) // their roles may swap with each request, and each new sentence is sent to all machines

		f := finding.Finding{
			Object: r.Site, Code: sitekind.PodsDisagree, Severity: finding.Notice,
			Figures: map[string]string{"path": r.Path, "status": strconv.Itoa(r.Status), finding.FigureDoubt: "true"},
			Sentence: fmt.Sprintf("%s answer the same requests for %s differently: one serves them, and the other answers %d %s",
				finding.List(names), r.Path, r.Status, http.StatusText(r.Status)),
			Remedy: finding.Advise("They probably don't share their sessions. Keep those in a database, and give all pods the same " +
				"secret key, or set affinity in a Service."),
		}
		one, other := owners(directory)(r.Refusing.Addr()).Pod, owners(directory)(r.Serving.Addr()).Pod
		switch {
		case one != nil && other != nil && one.Parent != other.Parent:
			f.Remedy = finding.Advise("They belong to different workloads. Let the route or its service lead to one of them only.")
		case one != nil && other != nil && one.Template != other.Template:
			f.Remedy = finding.Advise("They have different specs. Finish the rollout, or abort it.")
		case r.Status == http.StatusNotFound || r.Status == http.StatusGone:
			f.Remedy = finding.Advise("One probably has files or data that the other lacks. Keep those in a Volume or a share that all " +
				"pods mount, or in a database, or run one pod.")
		}
		found = append(found, observe.ForDoctor(f))
	}
	return found
}

// Quality follows the counts of requests, to find the routes whose pods fail some of them, or answer slowly. It is not for
// concurrent use.
type Quality struct {
	// readings is sorted by time. Only the first may be older than qualityWindow.
	readings []reading
}

// reading holds the counts of the pods of all routes at one time.
type reading struct {
	at time.Time
	of map[routePod]traffic.Counts
}

type route struct {
	site api.Key
	path string
}

type routePod struct {
	route
	pod netip.AddrPort
}

func readingOf(report site.Report, now time.Time) reading {
	r := reading{now, map[routePod]traffic.Counts{}}
	for _, s := range report.Traffic {
		if s.Pod.IsValid() {
			r.of[routePod{route{s.Site, s.Path}, s.Pod}] = s.Counts
		}
	}
	return r
}

// Note records the current counts.
func (q *Quality) Note(report site.Report, now time.Time) {
	for len(q.readings) > 1 && now.Sub(q.readings[1].at) >= qualityWindow {
		q.readings = q.readings[1:]
	}
	if n := len(q.readings); n == 0 || now.Sub(q.readings[n-1].at) >= qualityWindow/4 {
		q.readings = append(q.readings, readingOf(report, now))
	}
}

// Check judges the requests since the oldest counts. The findings are evidence, since their figures change with each request. It leaves
// out the routes that are reported as failing.
func (q *Quality) Check(report site.Report, now time.Time) (found []*apiv1.Finding) {
	q.Note(report, now)
	recent, earlier := map[route]traffic.Counts{}, map[route]traffic.Counts{}
	for p, counts := range readingOf(report, now).of {
		before := q.readings[0].of[p]
		recent[p.route], earlier[p.route] = recent[p.route].Plus(counts.Since(before)), earlier[p.route].Plus(before)
	}
	for _, f := range report.Failing {
		delete(recent, route{f.Site, f.Path})
	}

	for _, r := range slices.SortedFunc(maps.Keys(recent), route.compare) {
		for _, f := range judgeQuality(r.path, recent[r], earlier[r]) {
			f.Object, f.Severity, f.Figures = r.site, finding.Notice, map[string]string{finding.FigureEvidence: "true", "path": r.path}
			if f.Code == sitekind.SomeRequestsFail {
				f.Figures[finding.FigureDoubt] = "true"
			}
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

func (r route) compare(other route) int {
	return cmp.Or(r.site.Compare(other.site), cmp.Compare(r.path, other.path))
}

func judgeQuality(path string, recent, earlier traffic.Counts) (list []finding.Finding) {
	if recent.Requests < fewestRequests {
		return nil
	}
	if recent.Failed >= someFailures && recent.ErrorRate() >= someShare {
		list = append(list, finding.Finding{
			Code: sitekind.SomeRequestsFail,
			Sentence: fmt.Sprintf("its pods have failed %d of %d recent requests for %s, with a status of 500 or more, or without an answer",
				recent.Failed, recent.Requests, path),
		})
	}

	median, usual := recent.Quantile(0.5), earlier.Quantile(0.5)
	slower := earlier.Requests >= fewestRequests && median >= slowerMedian && median >= slowerFactor*usual
	if median >= slowMedian || slower {
		f := finding.Finding{
			Code:     sitekind.AnswersSlow,
			Sentence: fmt.Sprintf("its pods take about %s to answer recent requests for %s", roughly(median), path),
		}
		if slower {
			f.Sentence += ", and earlier took " + roughly(usual)
		}
		list = append(list, f)
	}
	return list
}

// roughly returns a latency with two significant digits.
func roughly(d time.Duration) string {
	unit := time.Microsecond
	for d/unit >= 100 {
		unit *= 10
	}
	return d.Round(unit).String()
}
