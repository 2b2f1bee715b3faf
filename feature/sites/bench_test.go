package sites

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"testing"

	"starling.dev/starling/api"
)

// BenchmarkRequest passes requests to a pod on the loopback address. The figures include the pod's work.
func BenchmarkRequest(b *testing.B) {
	for _, status := range []int{http.StatusOK, http.StatusNotFound} {
		b.Run(strconv.Itoa(status), func(b *testing.B) {
			pod := httptest.NewServer(answers(status))
			defer pod.Close()
			at := []netip.AddrPort{netip.MustParseAddrPort(pod.Listener.Addr().String())}
			h := newHandler(func(api.Key, string) []netip.AddrPort { return at }, slog.New(slog.DiscardHandler))
			h.table.Store(newTable([]Site{named("a", nil, to("/", "web"))}))

			b.ReportAllocs()
			for b.Loop() {
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://a/shop/cart", nil))
			}
		})
	}
}
