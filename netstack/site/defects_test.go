package site

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
)

func TestAnswersThatVisitorsCannotUse(t *testing.T) {
	for answer, want := range map[string]Defect{
		"200 OK|Content-Length: 3||abc":               "",
		"200 OK||abc":                                 "",
		"200 OK|Content-Length: 2||abc":               DefectOverlong,
		"200 OK|Content-Length: 4||abc":               DefectTruncated,
		"200 OK|Transfer-Encoding: chunked||1|a|":     DefectTruncated,
		"301 Moved|Location: http://a:PORT/b||":       DefectRedirect,
		"301 Moved|Location: http://localhost:PORT||": DefectRedirect,
		"301 Moved|Location: http://login:PORT/b||":   "",
		"301 Moved|Location: /b||":                    "",
	} {
		pod := httptest.NewUnstartedServer(nil)
		at := netip.MustParseAddrPort(pod.Listener.Addr().String())
		pod.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, strings.NewReplacer("|", "\r\n", "PORT", strconv.Itoa(int(at.Port()))).Replace("HTTP/1.1 "+answer))
		})
		pod.Start()
		t.Cleanup(pod.Close)

		sites := []Site{{Routes: []Route{{Path: "/", Backends: []Backend{{"web", 100}}, Timeout: time.Hour}}}}
		h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
		h.table.Store(newTable(sites))
		for range minFailures {
			func() {
				defer func() {
					if aborted := recover() != nil; aborted != (want == DefectTruncated) {
						t.Errorf("%s: aborted is %t", answer, aborted)
					}
				}()
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a/", nil))
			}()
		}

		var got Defect
		for _, r := range h.outcomes.defective(sites, h.endpoints, time.Now()) {
			got = r.Defect
		}
		if later := h.outcomes.defective(sites, h.endpoints, time.Now().Add(outcomeAge)); got != want || later != nil {
			t.Errorf("%s: got %q, and later %v", answer, got, later)
		}
	}
}
