package specs

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/volumes"
)

func snapshotFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("snapshot", false, "first take snapshots of the volumes that the changed workloads and their dependencies use; "+
		"with =false, none at all")
}

// snapshotChoice returns whether the flag asks for snapshots, or for none. Without the flag, both are false.
func snapshotChoice(cmd *cobra.Command) (all, none bool) {
	all, _ = cmd.Flags().GetBool("snapshot") // snapshotFlag has declared it
	return all, !all && cmd.Flags().Changed("snapshot")
}

// rollBackWithData prints the plan of a rollback with data, asks for confirmation, and waits until the volumes are restored.
func rollBackWithData(ctx context.Context, c *command.Parts, req *apiv1.RollbackRequest, agreed bool) error {
	plan, err := c.Conn.Peer().RollbackWithData(ctx, &apiv1.RollbackWithDataRequest{Rollback: req, Plan: true})
	if err != nil {
		return err
	}

	c.Term.Print(c.Term.Style().Restore(plan))
	c.Term.Warn(plan.GetWarnings())
	switch {
	case agreed:
	case !c.Term.HasTerminal():
		return errors.New("nothing was changed; to go ahead without a terminal, add --yes")
	case !c.Term.Confirm(ctx, "Roll back?"):
		return errors.New("nothing was changed")
	}

	confirmed := &apiv1.RollbackRequest{ChangeSet: plan.GetChangeSet(), Message: req.GetMessage(), Author: req.GetAuthor()}
	done, err := c.Conn.Peer().RollbackWithData(ctx, &apiv1.RollbackWithDataRequest{Rollback: confirmed})
	if err != nil {
		return err
	}
	c.Term.Applied(done.GetApplied())
	for _, s := range done.GetSnapshots() {
		v := volumes.Volume{Peer: c.Conn.Peer(), Key: s.GetKey(), Author: c.Conn.Author(), Print: c.Term.Print, Say: c.Term.Say}
		if err := v.AwaitRestore(ctx); err != nil {
			return err
		}
	}
	c.Term.Say("The pods start again. To undo this, and get the newer data back, run `peer rollback %s --with-data`.",
		done.GetApplied().GetChangeSet())
	return nil
}
