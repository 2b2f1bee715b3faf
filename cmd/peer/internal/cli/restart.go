package cli

import (
	"github.com/spf13/cobra"
)

func restartCommand(c *cli) *cobra.Command {
	return &cobra.Command{
		Use: "restart OBJ", Short: "Restart a pod's containers in place",
		Long:              "Restart a pod's containers in place. The pod keeps its machine, its address and its reservation. The\npods of a deployment restart one after the other, each when the one before is ready.",
		Example:           "  peer restart web\n  peer restart web-4bb6de-0",
		Args:              objectArgs(1, 1),
		ValidArgsFunction: c.complete.object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.keys.oneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			return c.workloads().Restart(cmd.Context(), key, c.term.applied)
		},
	}
}
