package site

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/api"
)

func TestRoutesThatServeNothing(t *testing.T) {
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/good":
		case "/account":
			w.WriteHeader(http.StatusUnauthorized)
		case "/loop":
			http.Redirect(w, r, "http://a/loop", http.StatusFound)
		case "/secure":
			http.Redirect(w, r, "https://a/secure", http.StatusFound)
		default:
			http.NotFound(w, r)
		}
	}))
	defer pod.Close()
	at := netip.MustParseAddrPort(pod.Listener.Addr().String())
	often := func(path string) []string { return slices.Repeat([]string{path}, keptOutcomes) }

	for name, c := range map[string]struct {
		paths []string
		want  string
	}{
		"a missing page":           {often("/users"), "404 true"},
		"a scanner, and no others": {[]string{"/a", "/b", "/c", "/d", "/e"}, "404 false"},
		"a recent success":         {append([]string{"/good"}, often("/users")...), ""},
		"all are logged out":       {append([]string{"/good"}, often("/account")...), "401 false"},
		"one is logged in":         {append(often("/account"), "/good"), ""},
		"too few":                  {[]string{"/a", "/a"}, ""},
		"a loop":                   {often("/loop"), "302 true"},
		"another URL":              {often("/secure"), ""},
	} {
		sites := []Site{{Routes: []Route{{Path: "/", Backends: []Backend{{"web", 100}}, Timeout: time.Hour}}}}
		h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
		h.table.Store(newTable(sites))
		for _, path := range c.paths {
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a"+path, nil))
		}

		got := ""
		for _, r := range h.outcomes.rejecting(sites, h.endpoints, time.Now()) {
			got = fmt.Sprint(r.Status, r.Persistent)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if later := h.outcomes.rejecting(sites, h.endpoints, time.Now().Add(outcomeAge)); later != nil {
			t.Errorf("%s: without further requests, %v", name, later)
		}
	}
}

func TestRejectionsSoonAfterASuccess(t *testing.T) {
	var status atomic.Int64
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer pod.Close()
	at := netip.MustParseAddrPort(pod.Listener.Addr().String())

	for _, c := range []struct {
		method, path        string
		status              int64
		reported, regressed bool
	}{
		{"GET", "/login", 401, true, true},
		{"GET", "/login", 403, true, true},
		{"GET", "/api", 401, true, false},
		{"POST", "/login", 401, true, false},
		{"POST", "/login", 403, false, false},
	} {
		sites := []Site{{Routes: []Route{{Path: "/", Backends: []Backend{{"web", 100}}, Timeout: time.Hour}}}}
		h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
		h.table.Store(newTable(sites))
		status.Store(http.StatusOK)
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a/login", nil))

		status.Store(c.status)
		for range keptOutcomes {
			h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(c.method, "http://a"+c.path, nil))
		}
		got := h.outcomes.rejecting(sites, h.endpoints, time.Now())
		if (len(got) == 1) != c.reported || (c.reported && got[0].Regressed != c.regressed) {
			t.Errorf("%v: got %+v", c, got)
		}
	}
}

func TestUnknownHostsSurviveAFlood(t *testing.T) {
	var u unknownHosts
	now := time.Unix(1e9, 0)
	for range minVisits {
		u.note("www.shop.test", now)
		u.note("\x1b[2J", now)
	}
	for i := range 1000 {
		u.note(fmt.Sprint("random", i), now)
	}
	if got := u.repeated(now); !slices.Equal(got, []string{"www.shop.test"}) || len(u.of) > keptHosts {
		t.Errorf("got %q of %d", got, len(u.of))
	}
	if got := u.repeated(now.Add(outcomeAge)); got != nil {
		t.Errorf("later: %q", got)
	}
}
