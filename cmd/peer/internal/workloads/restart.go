package workloads

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
)

// RestartCommand returns `peer restart`.
func RestartCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "restart OBJ|PROJECT", Short: "Restart the containers of a pod, an app or a project in place",
		Long: "Restart a pod's containers in place. The pod keeps its machine, its address, its reservation and its\n" +
			"images; `peer update` gets newer ones. The pods of a deployment restart one after the other, each when the one\n" +
			"before is ready. So do the apps of a project, except for its jobs and its stopped apps.",
		Example:           "  peer restart web\n  peer restart web-4bb6de-0\n  peer restart shop",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			project, err := c.Keys.ProjectToChange(cmd.Context(), args)
			if err != nil {
				return err
			}
			if project != "" {
				return restartProject(cmd.Context(), c, project)
			}
			key, err := c.Keys.OneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			return c.Workloads().Restart(cmd.Context(), key, c.Term.Applied)
		},
	}
}
