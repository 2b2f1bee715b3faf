package alerts

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

const (
	// unsavedRound is the time between two rounds of alerts while the core can't write.
	unsavedRound = 5 * time.Second
	// successorPatience is how long another manager may take to answer.
	successorPatience = 10 * time.Second
)

// Unsaved sends alerts while the core can't write, and so runs no steps.
type Unsaved struct {
	Core   *peer.Driver
	Sender *Sender
	// Present is false while this machine has withdrawn from the cluster.
	Present func() bool
	// Observe returns the findings of another machine.
	Observe func(context.Context, peer.MemberInfo) (*apiv1.Observations, error)
	Log     *slog.Logger
}

// Run runs the rounds of this machine's alerts until the core can write again. It remains their sender as long as
// the others hear it. After a withdrawal, it leaves them to another manager while one can take over.
func (u Unsaved) Run(ctx context.Context) {
	for syncs.After(ctx, unsavedRound) && u.Core.Unsaved() != nil {
		var alerts []lifecycle.Inputs
		var others []peer.MemberInfo
		err := u.Core.Query(ctx, func(c *peer.Core) {
			alerts = SentBy(c)
			others = slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool { return m.ID == c.Self().ID })
		})
		if err != nil {
			continue // the log can't be read either
		}
		if len(alerts) > 0 && !u.Present() && hasSuccessor(ctx, others, u.Observe) {
			continue
		}

		for _, in := range alerts {
			if err := u.Sender.SendUnsaved(ctx, in); err != nil && ctx.Err() == nil {
				u.Log.Warn("an alert can't be sent", "alert", in.Key, "error", err)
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
	syncs.Each(others, syncs.All, func(m peer.MemberInfo) {
		if m.Member {
			return
		}

		isWithdrawal := func(f *apiv1.Finding) bool { return f.GetCode() == api.DiskFailed && f.GetObject().GetName() == m.Name }
		if report, err := observe(ctx, m); err == nil && !slices.ContainsFunc(report.GetFindings(), isWithdrawal) {
			found.Store(true)
			cancel()
		}
	})
	return found.Load()
}
