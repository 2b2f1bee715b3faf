package command

import (
	"context"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/secrets"
)

// AddRevealFlag gives --reveal to a command that prints differences through [Parts.Plan] or [Parts.RevealHistory].
func (c *Parts) AddRevealFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.reveal, "reveal", false, "show the changed values of secrets, variables and files; takes the right to reveal")
}

// Reveals reports whether the command has to show the values of secrets.
func (c *Parts) Reveals() bool { return c.reveal }

// RevealHistory makes the differences of a history readable, if the command has --reveal.
func (c *Parts) RevealHistory(ctx context.Context, history *apiv1.HistoryResponse) (err error) {
	if !c.reveal {
		return nil
	}

	entries := history.GetEntries()
	for _, revision := range history.GetRevisions() {
		entries = append(entries, revision.GetChanges()...)
	}

	r := secrets.Revealer{Peer: c.Conn.Peer(), Author: c.Conn.Author()}
	for _, e := range entries {
		if e.Diff, err = r.Diff(ctx, client.KeyOf(e.GetKey()), e.GetDiff()); err != nil {
			return err
		}
	}
	return nil
}

func (c *Parts) revealPlan(ctx context.Context, req *apiv1.ApplyRequest, plan *apiv1.PlanResponse) (err error) {
	if !c.reveal {
		return nil
	}

	r := secrets.Revealer{Peer: c.Conn.Peer(), Author: c.Conn.Author(), Planned: req.GetEdits()}
	for _, o := range plan.GetObjects() {
		if o.Diff, err = r.Diff(ctx, client.KeyOf(o.GetKey()), o.GetDiff()); err != nil {
			return err
		}
	}
	return nil
}
