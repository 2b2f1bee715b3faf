package daemon

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/alerting"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/lifecycle"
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

// unsavedRound is the time between two rounds of alerts while the core can't write.
const unsavedRound = 5 * time.Second

// sendUnsavedAlerts runs the rounds of this machine's alerts until the core can write again. It remains their sender as long as
// the others hear it. After a withdrawal another manager takes over, if there is one.
func sendUnsavedAlerts(ctx context.Context, d *Daemon) {
	for wake.After(ctx, unsavedRound) && d.core.Unsaved() != nil {
		var alerts []lifecycle.Inputs
		err := d.core.Query(ctx, func(c *peer.Core) {
			isOtherManager := func(m peer.MemberInfo) bool { return !m.Member && m.Name != c.Self().Name }
			if d.mesh.transport.Present() || !slices.ContainsFunc(c.Members(), isOtherManager) {
				alerts = alerting.SentBy(c)
			}
		})
		if err != nil {
			continue // the log can't be read either
		}

		for _, in := range alerts {
			if err := d.alerts.SendUnsaved(ctx, in); err != nil && ctx.Err() == nil {
				d.cfg.Logger.Warn("an alert can't be sent", "alert", in.Key, "error", err)
			}
		}
	}
}
