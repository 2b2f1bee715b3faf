package daemon

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/alerting"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/peer"
	"starling.dev/starling/server"
)

// newAlertSender returns the sender of alerts. It uses the daemon's parts only once the core runs.
func newAlertSender(d *Daemon) *alerting.Sender {
	return alerting.New(alerting.Config{
		Cluster: d.home.log.Cluster().String(), Secret: d.secrets.secretValue, Now: time.Now,
		Stored: func(ctx context.Context, key api.Key) (s alerting.Stored, err error) {
			err = d.core.Query(ctx, func(c *peer.Core) { s = alerting.StoredIn(c, key) })
			return s, err
		},
		Survey: func(ctx context.Context, namespace string) (explain.Survey, error) {
			return server.Survey(ctx, d.api, namespace)
		},
	})
}
