package specs

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// planLoss shows what would happen if machines died now.
func planLoss(ctx context.Context, c *command.Parts, lose []string, output string) error {
	if len(lose) == 0 {
		return api.Errorf(api.Invalid, "--lose needs a machine, a zone, or any")
	}
	got, err := c.Conn.Peer().PlanLoss(ctx, &apiv1.PlanLossRequest{Lose: lose})
	if err != nil {
		return err
	}

	if err := c.Term.Show(got, output, c.Term.Style().Losses(got.GetLosses())); err != nil {
		return err
	}
	if got.GetWeakPoints() != "" {
		return &exit.Status{Code: exit.Difference}
	}
	return nil
}
