package workloads

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
)

// RestartCommand returns `peer restart`.
func RestartCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "restart OBJ", Short: "Restart a pod's containers in place",
		Long:              "Restart a pod's containers in place. The pod keeps its machine, its address and its reservation. The\npods of a deployment restart one after the other, each when the one before is ready.",
		Example:           "  peer restart web\n  peer restart web-4bb6de-0",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			return c.Workloads().Restart(cmd.Context(), key, c.Term.Applied)
		},
	}
}
