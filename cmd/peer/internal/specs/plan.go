package specs

import (
	"errors"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

const planHelp = `Show which fields would change, which steps would run again and where, what would stay, and how this
affects the service. Nothing is changed. The exit code is 2 if there would be changes.

With --lose, show what would happen if a machine or a zone died now. The exit code is 2 if something would not
come back, or if no majority would remain.

Its times leave out fetching images and starting. "may not come back" means that pods compete for room, and "stops"
that a lease needs the majority. "ends", "may move" and "exists only there" are no failures. A machine counts as a
share's server only if the URL has its name or address.`

// PlanCommand returns `peer plan`.
func PlanCommand(c *command.Parts) *cobra.Command {
	var from sources
	var output string
	var lose []string
	cmd := &cobra.Command{
		Use: "plan -f FILE", Short: "Show what applying files, or losing a machine, would change",
		Long:    planHelp,
		Example: "  peer plan -f web.yaml\n  peer plan --lose m2\n  peer plan --lose any",
		Args: func(cmd *cobra.Command, args []string) error {
			changed := cmd.Flags().Changed
			if changed("lose") && (len(args) > 0 || changed("filename") || changed("snapshot") || changed("namespace")) {
				return errors.New("--lose is about the cluster as it is, and takes no files or -n; name several machines with commas: --lose m2,m3")
			}
			return from.noArgs(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := terminal.KnownOutput(output); err != nil {
				return err
			}
			if cmd.Flags().Changed("lose") {
				return planLoss(cmd.Context(), c, lose, output)
			}
			plan, err := planFiles(cmd, c, from, output)
			if err != nil {
				return err
			}
			return differs(plan)
		},
	}
	from.flags(cmd)
	command.Tolerate(cmd, "dry-run", "")
	snapshotFlag(cmd)
	c.AddRevealFlag(cmd)
	cmd.Flags().StringSliceVar(&lose, "lose", nil, "instead of files: the `MACHINES` or zones that die together, or any for each in turn")
	c.Term.TableFlag(cmd, &output)
	return cmd
}

// planFiles prints what applying files would change.
func planFiles(cmd *cobra.Command, c *command.Parts, from sources, output string) (*apiv1.PlanResponse, error) {
	specs, edits, err := readEdits(cmd.Context(), c, from)
	if err != nil {
		return nil, err
	}

	req := &apiv1.ApplyRequest{Edits: edits, Author: c.Conn.Author()}
	req.Snapshot, req.NoSnapshot = snapshotChoice(cmd)
	plan, err := c.Plan(cmd.Context(), req, output)
	return plan, located(err, specs)
}

func differs(plan *apiv1.PlanResponse) error {
	for _, o := range plan.GetObjects() {
		if o.GetResult() != "unchanged" {
			return &exit.Status{Code: exit.Difference}
		}
	}
	return nil
}
