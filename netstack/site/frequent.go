package site

import (
	"cmp"
	"math"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// This file finds the requests that fail most often. A route that mostly works hides them.

const (
	// countedFailures bounds the failures that are counted for a site, and reportedFailures those in a report.
	countedFailures, reportedFailures = 16, 2
	// failureAge is how long a failure is counted after its last occurrence.
	failureAge = time.Minute
	// largeBody is the size from which an upload may explain a slow answer.
	largeBody = 64 << 10
)

// DefectSlow marks an answer whose latency is SlowAnswer or more.
const (
	DefectSlow Defect = "slow"
	SlowAnswer        = 2 * time.Second
)

// FrequentFailure describes a request that the pods of a site keep answering with an error, or with a defect.
type FrequentFailure struct {
	Site api.Key
	// Path is that of the route.
	Path string
	// Request has the method, and the path that the pods got, with * for each part that looks like an ID or a secret.
	Request string
	Status  int
	Defect  Defect `json:",omitempty"`
}

// IsRoutine reports whether healthy sites send many such answers: the status blames the visitor, or it may be a long poll.
func (f FrequentFailure) IsRoutine() bool {
	return f.Defect == DefectSlow || (f.Defect == "" && f.Status < http.StatusInternalServerError)
}

type failureCount struct {
	FrequentFailure
	count int
	// rate is a count that decays with a half-life of failureAge, so that a new failure can overtake an old one.
	rate float64
	last time.Time
}

// failureCounts counts the failed requests of each site. The zero value is ready for use.
type failureCounts struct {
	mu sync.Mutex
	of map[api.Key][]failureCount // the most recent comes last
}

// note counts an answer of a pod if it is a failure. sent is the header that the visitor got. took is the pod's latency.
func (c *failureCounts) note(v visit, r *http.Request, status int, sent http.Header, took time.Duration, now time.Time) {
	f := FrequentFailure{Site: v.site, Path: v.route.Path, Status: status}
	if v.caller == nil { // otherwise the visitor is a pod
		f.Defect = browserDefect(r, status, sent)
	}
	if f.Defect == "" && status < http.StatusBadRequest && took >= SlowAnswer && r.ContentLength >= 0 && r.ContentLength < largeBody {
		f.Defect = DefectSlow
	}
	if f.Defect == "" && (status < http.StatusBadRequest || (status == http.StatusNotFound && isOptional(r.URL.Path))) {
		return
	}
	f.Request = patternOf(r)

	c.mu.Lock()
	defer c.mu.Unlock()
	list, next := unexpired(c.of[v.site], now), failureCount{f, 1, 1, now}
	if i := slices.IndexFunc(list, func(known failureCount) bool { return known.FrequentFailure == f }); i >= 0 {
		next.count += list[i].count
		next.rate += list[i].rate * math.Exp2(-float64(now.Sub(list[i].last))/float64(failureAge))
		list = slices.Delete(list, i, i+1)
	} else if len(list) == countedFailures { // a scanner's many paths replace each other
		least := slices.Index(list, slices.MinFunc(list[:countedFailures/2], byWeight)) // a new one gets time to grow
		list = slices.Delete(list, least, least+1)
	}

	if c.of == nil {
		c.of = map[api.Key][]failureCount{}
	}
	c.of[v.site] = append(list, next)
}

// byWeight sorts the routine failures first, and otherwise the rarest.
func byWeight(a, b failureCount) int {
	switch {
	case a.IsRoutine() == b.IsRoutine():
		return cmp.Compare(a.rate, b.rate)
	case a.IsRoutine():
		return -1
	}
	return 1
}

func unexpired(list []failureCount, now time.Time) []failureCount {
	return slices.DeleteFunc(list, func(f failureCount) bool { return now.Sub(f.last) >= failureAge })
}

// frequent returns the most frequent failures of each site, and forgets those of all other sites.
func (c *failureCounts) frequent(sites []Site, now time.Time) (list []FrequentFailure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.of) == 0 {
		return nil
	}

	before := c.of
	c.of = map[api.Key][]failureCount{}
	for _, s := range sites {
		counts := unexpired(before[s.Key], now)
		if len(counts) > 0 {
			c.of[s.Key] = counts
		}

		ranked := slices.DeleteFunc(slices.Clone(counts), func(f failureCount) bool { return f.count < minFailures })
		slices.SortStableFunc(ranked, func(a, b failureCount) int { return byWeight(b, a) })
		for _, f := range ranked[:min(len(ranked), reportedFailures)] {
			list = append(list, f.FrequentFailure)
		}
	}
	return list
}

// isOptional reports whether browsers, crawlers or scanners ask for a path that no page refers to.
func isOptional(asked string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(asked, prefix) }
	return slices.ContainsFunc([]string{"/favicon.", "/apple-touch-icon", "/robots.txt", "/sitemap.xml", "/.env", "/.git"}, begins)
}

// patternOf returns the value of [FrequentFailure.Request].
func patternOf(r *http.Request) string {
	const mostParts = 6
	parts := strings.SplitN(r.URL.Path, "/", mostParts)
	private := false // whether an earlier part announces a secret
	for i, part := range parts {
		if isWord(part) && !private {
			has := func(word string) bool { return strings.Contains(part, word) }
			private = slices.ContainsFunc([]string{"token", "key", "hook", "reset", "invit", "confirm", "verif", "share"}, has)
			continue
		}
		parts[i] = "*"
		if ext := path.Ext(part); len(ext) <= len(".woff2") && isWord(ext) && !private {
			parts[i] += ext
		}
	}

	method := r.Method
	if !isWord(strings.ToLower(method)) {
		method = "*"
	}
	return method + " " + strings.Join(parts, "/")
}

// isWord reports whether a part of a path is short, in lower case, and has at most one digit, which does not begin it.
func isWord(part string) bool {
	const longest = 15
	digits := 0
	for i, c := range part {
		switch {
		case c >= '0' && c <= '9' && i > 0:
			digits++
		case (c < 'a' || c > 'z') && !strings.ContainsRune("._-", c):
			return false
		}
	}
	return len(part) <= longest && digits <= 1
}
