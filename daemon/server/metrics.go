package server

import (
	"context"
	"net/http"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/telemetry/metrics"
	"starling.dev/starling/feature/volumes"
)

// MetricsPath is the path of a peer's metrics on its local socket.
const MetricsPath = metrics.Path

// MetricsSource returns the source of a server's metrics. It checks no rights.
func MetricsSource(s *Server) metrics.Source {
	return metrics.Source{
		Core: s.cfg.Driver, Meter: s.cfg.Meter, Sites: s.cfg.Sites, Observed: s.board.All,
		Problems: s.inspector.Problems,
		Copies:   func(ctx context.Context) map[api.Key]time.Time { return volumes.CopyTimes(ctx, s.cfg.Volumes) },
	}
}

// metrics answers with the metrics of this machine and of the cluster. Other machines can't ask for them.
func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	metrics.Serve(w, r, MetricsSource(s).All)
}
