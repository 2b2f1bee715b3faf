package server

import (
	"io"
	"net/http"
	"runtime"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/metrics"
	"starling.dev/starling/peer"
)

// MetricsPath is the path of a peer's metrics on its local socket.
const MetricsPath = "/metrics"

// metrics writes this peer's metrics in Prometheus' text format 0.0.4. The machine's collector reads them on the
// local socket. Other machines can't.
func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	var text strings.Builder
	err := s.read(r.Context(), func(c *peer.Core) *api.Error {
		metrics.Write(&text, c)
		return nil
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	metrics.WriteGoroutines(&text, runtime.NumGoroutine())
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = io.WriteString(w, text.String()) // the client may have gone
}
