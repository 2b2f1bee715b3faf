package specs

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/deploy"
)

const waitHelp = `With --wait, return when the objects have converged, and each program without a probe has run for three seconds.
That includes pods that use the files' configs and secrets.
If a rollout fails or is rolled back, exit with code 1; if it is paused before
its first pod, or another change replaces it, with code 8; after --timeout, with code 124. Nothing is undone. A
deployment can still roll back in the minute that follows.
An image that is not found in three attempts fails the rollout, unless an unreachable machine may have it.`

const defaultTimeout = 5 * time.Minute

const stallUsage = "fail if the rollout makes no progress for this long, beyond the time of a probe or a stop"

// session returns a session that follows rollouts for a command line.
func session(c *command.Parts, timeout time.Duration) deploy.Session {
	return deploy.Session{
		Peer: c.Conn.Peer(), Author: c.Conn.Author(), Say: c.Term.Say, Applied: c.Term.Applied, Timeout: timeout, FailOnMissingImage: true,
	}
}

// waiting holds the flags of `peer apply --wait`.
type waiting struct {
	on      bool
	timeout time.Duration
}

func (w *waiting) flags(cmd *cobra.Command) {
	w.timeout = defaultTimeout
	cmd.Flags().BoolVar(&w.on, "wait", false, "wait until the workloads run, and fail if they don't")
	cmd.Flags().Var(command.Duration{To: &w.timeout}, "timeout", "with --wait: how long to wait at most")
}

func (w *waiting) check(cmd *cobra.Command) error {
	if cmd.Flags().Changed("timeout") && !w.on {
		return errors.New("--timeout limits --wait; add that flag")
	}
	return command.Duration{To: &w.timeout}.AtMost("--timeout", 0)
}

// begin is called before edits are applied. It returns the function that waits for their result, if the flags ask for that.
func (w *waiting) begin(ctx context.Context, c *command.Parts, edits []*apiv1.Edit) (func(*apiv1.ApplyResponse) error, error) {
	if !w.on {
		return func(*apiv1.ApplyResponse) error { return nil }, nil
	}

	follow, err := session(c, w.timeout).Follow(ctx, edits)
	return func(done *apiv1.ApplyResponse) error {
		err := follow(done)
		if errors.Is(err, context.DeadlineExceeded) {
			return &exit.Status{Code: exit.TimedOut, Err: err}
		}
		if err == nil {
			c.Term.Say("rolled out")
		}
		return err
	}, err
}
