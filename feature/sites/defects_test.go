package sites

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/traffic"
)

func TestAnswersThatVisitorsCannotUse(t *testing.T) {
	for answer, want := range map[string]traffic.Result{
		"200 OK|Content-Length: 3||abc":           traffic.Served,
		"200 OK||abc":                             traffic.Served,
		"200 OK|Content-Length: 2||abc":           traffic.Overlong,
		"200 OK|Content-Length: 4||abc":           traffic.Truncated,
		"200 OK|Transfer-Encoding: chunked||1|a|": traffic.Truncated,
	} {
		pod := httptest.NewUnstartedServer(nil)
		at := netip.MustParseAddrPort(pod.Listener.Addr().String())
		pod.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, strings.ReplaceAll("HTTP/1.1 "+answer, "|", "\r\n"))
		})
		pod.Start()
		t.Cleanup(pod.Close)

		sites := []Site{{Routes: []Route{{Path: "/", Backends: []Backend{{"web", 100}}, Timeout: time.Hour}}}}
		h := newHandler(func(api.Key, string) []netip.AddrPort { return []netip.AddrPort{at} }, slog.New(slog.DiscardHandler))
		h.table.Store(newTable(sites))
		for range minRepeats {
			func() {
				defer func() {
					if aborted := recover() != nil; aborted != (want == traffic.Truncated) {
						t.Errorf("%s: aborted is %t", answer, aborted)
					}
				}()
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a/", nil))
			}()
		}

		if got := h.outcomes.rows(sites, h.endpoints, time.Now()); got[len(got)-1].Result != want {
			t.Errorf("%s: got %v", answer, got)
		}
	}
}
