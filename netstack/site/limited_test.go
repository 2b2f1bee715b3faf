package site

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/routing"
)

func TestRoutesThatEndRequestsAtTheirLimits(t *testing.T) {
	w := &world{t: t, pods: map[string][]netip.AddrPort{}}
	w.pod("web", func(rw http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body) // until then, a server does not notice that its client has left
		if r.URL.Path == "/slow" {
			hangs(rw, r)
		}
		rw.WriteHeader(http.StatusRequestEntityTooLarge) // the pod's own limit is none of the route's
	})
	limitedTo := func(bytes int64) []Site {
		route := with("/", routing.Options{MaxBody: bytes})
		route.Timeout = 50 * time.Millisecond
		return []Site{{Routes: []Route{route}}}
	}
	h := newHandler(func(k api.Key, _ string) []netip.AddrPort { return w.pods[k.Name] }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable(limitedTo(4)))
	post := func(path, body string, times int) {
		for range times {
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)))
		}
	}
	want := func(when string, sites []Site, now time.Time, statuses ...int) {
		t.Helper()
		var got []int
		for _, r := range h.limits.limited(sites, nil, now) {
			got = append(got, r.Status)
		}
		if !slices.Equal(got, statuses) {
			t.Errorf("%s, the limits are those of %v, want %v", when, got, statuses)
		}
	}

	post("/", "fits", 1)
	post("/", "too long", minFailures-1)
	want("after a few requests", limitedTo(4), time.Now())
	undeclared := io.MultiReader(strings.NewReader("too long"))
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/slow", undeclared))
	post("/slow", "", minFailures)
	want("after more", limitedTo(4), time.Now(), 413, 504)
	want("later", limitedTo(4), time.Now().Add(outcomeAge))
	want("with a larger body", limitedTo(8), time.Now(), 504)
	h.limits.limited(limitedTo(8), []FailingRoute{{Path: "/"}}, time.Now())
	want("after an outage", limitedTo(8), time.Now())
}
