package site

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
)

// addLines adds the fields of a text such as "A: 1|B: 2" to a header.
func addLines(to http.Header, text string) {
	for line := range strings.SplitSeq(text, "|") {
		if name, value, ok := strings.Cut(line, ": "); ok {
			to.Add(name, value)
		}
	}
}

// siteAnswering returns a handler and its only site, whose pod always sends the same answer.
func siteAnswering(t *testing.T, status int, header string) (*handler, []Site) {
	t.Helper()
	pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		addLines(w.Header(), header)
		w.WriteHeader(status)
	}))
	t.Cleanup(pod.Close)

	at := netip.MustParseAddrPort(pod.Listener.Addr().String())
	sites := []Site{{Routes: []Route{{Path: "/", Backends: []Backend{{"web", 100}}, Timeout: time.Hour}}}}
	h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
	h.table.Store(newTable(sites))
	return h, sites
}

func TestAnswersThatBrowsersDiscard(t *testing.T) {
	const from, admit = "Origin: http://b", "Access-Control-Allow-Origin: "
	const preflight = from + "|Access-Control-Request-Method: PUT"
	for _, c := range []struct {
		request, asks string
		status        int
		answers       string
		want          Defect
	}{
		{"OPTIONS http://a/", preflight, 405, admit + "*", DefectCrossOrigin},
		{"OPTIONS http://a/", preflight, 204, admit + "http://c", DefectCrossOrigin},
		{"OPTIONS http://a/", preflight, 204, admit + "http://b", ""},
		{"GET http://a/", from, 200, "", DefectCrossOrigin},
		{"GET http://a/", from, 200, admit + "*", ""},
		{"GET http://a/", from, 200, admit + "*|" + admit + "*", DefectCrossOrigin},
		{"GET http://a/", from + "|Cookie: a=b", 200, admit + "*", DefectCrossOrigin},
		{"GET https://a/", from, 200, "", ""},
		{"GET https://a/", from + "|Sec-Fetch-Mode: cors", 200, "", DefectCrossOrigin},
		{"GET https://a/", "Sec-Fetch-Mode: navigate", 302, "Location: http://a/login", ""},
		{"GET http://a/", "", 200, "Set-Cookie: s=gone; Secure; Expires=Thu, 01 Jan 1970 00:00:01 GMT", ""},
		{"POST http://a/", from, 200, "", ""},
		{"POST http://a/hook", "", 301, "Location: /hook/", DefectPostMoved},
		{"POST http://a/form", "", 302, "Location: /done", ""},
		{"PUT http://b/", from, 200, "", ""},
		{"GET http://a/", "", 200, "Set-Cookie: s=1; Secure", DefectCookieSecure},
		{"GET https://a/", "", 200, "Set-Cookie: s=1; Secure", ""},
		{"GET http://a.localhost/", "", 200, "Set-Cookie: s=1; Secure", ""},
		{"GET http://ab.test/", "", 200, "Set-Cookie: s=1; Domain=b.test", DefectCookieDomain},
		{"GET http://a.b.test/", "", 200, "Set-Cookie: s=1; Domain=.b.test", ""},
		{"GET http://a/app.js", "", 200, "Content-Type: text/html", DefectMediaType},
		{"GET http://a/app.js", "Accept: text/html", 200, "Content-Type: text/html", ""},
		{"GET http://a/app.js", "", 200, "Content-Type: application/javascript", ""},
		{"GET http://a/app.css", "", 200, "Content-Type: text/plain", DefectMediaType},
		{"GET https://a/", "", 302, "Location: http://a/login", DefectDowngrade},
		{"GET http://a/", "", 302, "Location: http://a/login", ""},
	} {
		h, sites := siteAnswering(t, c.status, c.answers)
		method, url, _ := strings.Cut(c.request, " ")
		for range minFailures {
			r := httptest.NewRequest(method, url, nil)
			addLines(r.Header, c.asks)
			h.ServeHTTP(httptest.NewRecorder(), r)
		}

		got := h.failures.frequent(sites, time.Now())
		if (c.want == "") != (got == nil) || (got != nil && got[0].Defect != c.want) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestFrequentFailureOutlastsScannersAndHidesTokens(t *testing.T) {
	h, sites := siteAnswering(t, http.StatusNotFound, "")
	get := func(path string) {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a"+path, nil))
	}
	for i := range minFailures {
		get(fmt.Sprintf("/api/v2/%d/Zx81k.png?token=t", i))
		get("/favicon.ico")
	}
	for letter := 'a'; letter <= 'z'; letter++ {
		get("/" + string(letter))
	}

	want := []FrequentFailure{{Path: "/", Request: "GET /api/v2/*/*.png", Status: http.StatusNotFound}}
	if got := h.failures.frequent(sites, time.Now()); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
	if got := h.failures.frequent(sites, time.Now().Add(failureAge)); got != nil {
		t.Errorf("later, got %+v", got)
	}
}

func TestNewServerErrorsComeBeforeRoutineRejections(t *testing.T) {
	var counts failureCounts
	now := time.Now()
	note := func(path string, status int) {
		counts.note(visit{route: &Route{}}, httptest.NewRequest(http.MethodGet, path, nil), status, nil, 0, now)
	}
	for i := range 100 * countedFailures {
		note(fmt.Sprintf("/%c", 'a'+i%countedFailures), http.StatusNotFound)
	}
	for range minFailures {
		note("/cart", http.StatusInternalServerError)
		note("/pay", http.StatusInternalServerError)
	}

	if got := counts.frequent([]Site{{}}, now); len(got) != 2 || got[0].Request != "GET /cart" || got[1].Request != "GET /pay" {
		t.Errorf("got %+v", got)
	}
}

func TestSlowRequestIsNamedUnlessItUploads(t *testing.T) {
	var counts failureCounts
	v, now := visit{route: &Route{}}, time.Now()
	for range minFailures {
		upload := httptest.NewRequest(http.MethodPut, "/file", strings.NewReader(strings.Repeat("x", largeBody)))
		counts.note(v, upload, http.StatusOK, nil, SlowAnswer, now)
		counts.note(v, httptest.NewRequest(http.MethodGet, "/search", nil), http.StatusOK, nil, SlowAnswer, now)
	}

	want := []FrequentFailure{{Request: "GET /search", Status: http.StatusOK, Defect: DefectSlow}}
	if got := counts.frequent([]Site{{}}, now); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestPatternHidesTokensInLowerCase(t *testing.T) {
	for path, want := range map[string]string{"/reset/jane.doe/abc": "GET /reset/*/*", "/d/kqzvtxwp7mnbrdha/view": "GET /d/*/view"} {
		if got := patternOf(httptest.NewRequest(http.MethodGet, path, nil)); got != want {
			t.Errorf("%s: got %q", path, got)
		}
	}
}
