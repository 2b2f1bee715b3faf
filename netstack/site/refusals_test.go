package site

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/spec/routing"
)

func TestRoutesThatAdmitNobody(t *testing.T) {
	allowing := func(prefix string) []Site {
		return []Site{{Routes: []Route{{Path: "/", Options: &routing.Options{Allow: routing.Ranges{netip.MustParsePrefix(prefix)}}}}}}
	}
	sites := allowing("198.51.100.0/24")
	h := newHandler(func(api.Key, string) []netip.AddrPort { return nil }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable(sites))
	visit := func(from string, times int) {
		for range times {
			r := httptest.NewRequest(http.MethodGet, "http://a/", nil)
			r.RemoteAddr = from + ":1234"
			h.ServeHTTP(httptest.NewRecorder(), r)
		}
	}
	wantNone := func(when string, sites []Site, now time.Time) {
		t.Helper()
		if got := h.admissions.refusing(sites, now); got != nil {
			t.Errorf("%s: %v", when, got)
		}
	}

	visit("192.0.2.7", minFailures-1)
	wantNone("after a few refusals", sites, time.Now())
	visit("192.0.2.7", 1)
	if got := h.admissions.refusing(sites, time.Now()); len(got) != 1 || got[0].Visitor.String() != "192.0.2.7" {
		t.Errorf("got %v, want the route with its visitor", got)
	}
	wantNone("later", sites, time.Now().Add(outcomeAge))
	wantNone("with the visitor in the list", allowing("192.0.2.0/24"), time.Now())

	visit("198.51.100.1", 1)
	visit("192.0.2.7", minFailures)
	wantNone("after an admission", sites, time.Now())
}

func TestRoutesWhoseAuthenticationAdmitsNobody(t *testing.T) {
	sites := []Site{{Routes: []Route{{Path: "/", Options: &routing.Options{Forward: &routing.Forward{}}}}}}
	h := newHandler(func(api.Key, string) []netip.AddrPort { return nil }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable(sites))

	var answer *httptest.ResponseRecorder
	for range minFailures {
		if got := h.logins.denying(sites, time.Now()); got != nil {
			t.Errorf("after a few refusals: %v", got)
		}
		answer = httptest.NewRecorder()
		h.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://a/", nil))
	}
	if got := h.logins.denying(sites, time.Now()); len(got) != 1 || got[0].Status != answer.Code || !got[0].Forward {
		t.Errorf("got %v, want the route with the status %d", got, answer.Code)
	}
}
