package daemon

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/diagnose/alerting"
	"starling.dev/starling/internal/diagnose/explain"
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

const (
	// unsavedRound is the time between two rounds of alerts while the core can't write.
	unsavedRound = 5 * time.Second
	// successorPatience is how long another manager may take to answer.
	successorPatience = 10 * time.Second
)

// sendUnsavedAlerts runs the rounds of this machine's alerts until the core can write again. It remains their sender as long as
// the others hear it. After a withdrawal, it leaves them to another manager while one can take over.
func sendUnsavedAlerts(ctx context.Context, d *Daemon) {
	observe := func(ctx context.Context, m peer.MemberInfo) (*apiv1.Observations, error) {
		return server.NewMemberClient(d.mesh.transport.HTTPClient(m.ID), m.Name).Observe(ctx, &apiv1.ObserveRequest{})
	}

	for wake.After(ctx, unsavedRound) && d.core.Unsaved() != nil {
		var alerts []lifecycle.Inputs
		var others []peer.MemberInfo
		err := d.core.Query(ctx, func(c *peer.Core) {
			alerts = alerting.SentBy(c)
			others = slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool { return m.ID == c.Self().ID })
		})
		if err != nil {
			continue // the log can't be read either
		}
		if len(alerts) > 0 && !d.mesh.transport.Present() && hasSuccessor(ctx, others, observe) {
			continue
		}

		for _, in := range alerts {
			if err := d.alerts.SendUnsaved(ctx, in); err != nil && ctx.Err() == nil {
				d.cfg.Logger.Warn("an alert can't be sent", "alert", in.Key, "error", err)
			}
		}
	}
}

// hasSuccessor reports whether one of some machines is a manager that answers, and has not withdrawn. It calls their API, since the
// core of a machine that has withdrawn finds all others silent.
func hasSuccessor(
	ctx context.Context, others []peer.MemberInfo, observe func(context.Context, peer.MemberInfo) (*apiv1.Observations, error),
) bool {
	ctx, cancel := context.WithTimeout(ctx, successorPatience)
	defer cancel()

	var found atomic.Bool
	var calls sync.WaitGroup
	for _, m := range others {
		if m.Member {
			continue
		}

		calls.Go(func() {
			isWithdrawal := func(f *apiv1.Finding) bool { return f.GetCode() == api.DiskFailed && f.GetObject().GetName() == m.Name }
			if report, err := observe(ctx, m); err == nil && !slices.ContainsFunc(report.GetFindings(), isWithdrawal) {
				found.Store(true)
				cancel()
			}
		})
	}
	calls.Wait()
	return found.Load()
}
