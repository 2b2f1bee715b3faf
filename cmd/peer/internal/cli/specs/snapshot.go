package specs

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/volumes"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/internal/base/rpc"
	"starling.dev/starling/kinds/selector"
)

func snapshotFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("snapshot", false, "first take snapshots of the volumes that the changed workloads and their dependencies use; "+
		"with =false, none even of those that always get one")
}

// snapshotChoice returns whether the flag asks for snapshots, or for none. Without the flag, both are false.
func snapshotChoice(cmd *cobra.Command) (all, none bool) {
	all, _ = cmd.Flags().GetBool("snapshot") // snapshotFlag has declared it
	return all, !all && cmd.Flags().Changed("snapshot")
}

// objectOrNamespace resolves the argument of a rollback with data. A bare name that no workload has had is that of a namespace.
func objectOrNamespace(ctx context.Context, c *command.Parts, args []string) (*apiv1.Key, error) {
	if key, ok := c.Keys.WithoutKind(ctx, args); ok && !strings.Contains(args[0], "/") {
		if existed, err := workloadExisted(ctx, c, key); !existed {
			return &apiv1.Key{Namespace: args[0]}, err
		}
	}

	key, err := c.Keys.PastObject(ctx, args)
	if err == nil && selector.Is(client.KeyOf(key)) {
		return &apiv1.Key{Namespace: key.GetName()}, nil
	}
	return key, err
}

// workloadExisted reports whether the caller can see the history of a workload with a key's namespace and name.
func workloadExisted(ctx context.Context, c *command.Parts, key api.Key) (bool, error) {
	for _, key.Kind = range command.WorkloadKinds {
		_, err := c.Conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key)})
		if !client.Is(err, api.NotFound) && !client.Is(err, api.Forbidden) {
			return err == nil, err
		}
	}
	return false, nil
}

// rollBackWithData prints the plan of a rollback with data, asks for confirmation, and waits until the volumes are restored.
func rollBackWithData(ctx context.Context, c *command.Parts, req *apiv1.RollbackRequest, agreed bool) error {
	plan, err := c.Conn.Peer().RollbackWithData(ctx, &apiv1.RollbackWithDataRequest{Rollback: req, Plan: true})
	if rpc.LacksCall(err) {
		return api.Errorf(api.Invalid, "the peer is too old for --with-data; nothing was changed. Run `peer upgrade`")
	}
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
