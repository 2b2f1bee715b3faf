package specs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/project/update"
)

const updateHelp = "Give the workloads of a project the images that their tags have now, as one revision. With the name of a\n" +
	"deployment, a job or a single pod, look up only its tags. It needs no spec.update, and does not wait for a schedule or a minAge.\n\n" +
	"The volumes get snapshots first. Failures and exit codes are as in `peer deploy`. Scheduled and manual jobs get the images for\n" +
	"their next runs. Any other job gets them only if it is named or a deployment depends on it, and then runs first. Images\n" +
	"with a digest stay. An image that was loaded under a registry's name counts before the registry's, unless the containers\n" +
	"have run it before. Updated containers keep their images through applies."

// UpdateCommand returns `peer update`.
func UpdateCommand(c *command.Parts) *cobra.Command {
	var note string
	var containers []string
	timeout := defaultTimeout
	cmd := &cobra.Command{
		Use: "update PROJECT|OBJ", Short: "Roll out the newest images of a project's tags",
		Long:              updateHelp,
		Example:           "  peer update shop\n  peer update shop/web --snapshot=false\n  peer update job/shop/report",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			key, containers, err := updateTarget(ctx, c, args, containers)
			if err != nil {
				return err
			}

			req := &apiv1.UpdateRequest{Key: key, Containers: containers, Message: note, Author: c.Conn.Author(), TrialMs: timeout.Milliseconds()}
			_, req.NoSnapshot = snapshotChoice(cmd)
			result := "updated"
			err = session(c, timeout).Revise(ctx, key.GetNamespace(), true, func() (*apiv1.ApplyResponse, error) {
				done, err := c.Conn.Peer().Update(ctx, req)
				if done.GetChangeSet() == "" {
					result = "Nothing changes: each container runs the image that its tag has now."
				}
				return done, err
			})
			if err == nil {
				c.Term.Say("%s", result)
			}
			return err
		},
	}
	cmd.Flags().Bool("snapshot", true, "first take snapshots of the volumes that the updated workloads and their dependencies use")
	cmd.Flags().Var(command.Duration{To: &timeout}, "timeout", stallUsage)
	cmd.Flags().StringVarP(&note, "message", "m", "", "a note for the history")
	cmd.Flags().StringSliceVarP(&containers, "container", "c", nil,
		"only these containers, and the init containers with their tags (default: all, or that of a Compose service)")
	return cmd
}

// updateTarget returns the project or the workload to update, and the containers. A Compose service that shares a pod stands for its own.
func updateTarget(ctx context.Context, c *command.Parts, args, containers []string) (*apiv1.Key, []string, error) {
	project, err := c.Keys.ProjectToChange(ctx, args)
	switch {
	case err != nil:
		return nil, nil, err
	case project != "" && len(containers) > 0:
		return nil, nil, fmt.Errorf("%s is a project, and --container needs a workload, as in %[1]s/web", project)
	case project != "":
		return &apiv1.Key{Namespace: project}, nil, nil
	}

	var own string
	key, err := c.Keys.OneWorkload(ctx, args, &own)
	if err != nil {
		return nil, nil, err
	}
	if _, follows := kinds.Catalog().FieldOf(key.GetKind(), api.Child(update.Images, "any")); !follows {
		const format = "%s is no project and no workload; `peer apps` lists those, and `peer upgrade` updates Starling itself"
		return nil, nil, fmt.Errorf(format, c.Keys.Shown(client.KeyOf(key)))
	}
	if len(containers) == 0 && own != "" {
		containers = []string{own}
	}
	if len(containers) > 0 {
		err = c.CheckPeers(ctx, "an update of single containers", "`peer update PROJECT` updates all")
	}
	return key, containers, err
}
