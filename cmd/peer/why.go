package main

import (
	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

func whyCommand(c *cli) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "why OBJ", Short: "Explain why an object is not ready, and what to do",
		Long: "Show the one cause that keeps an object from its desired state, on which machine and since when, and what to do\n" +
			"about it, followed by the chain of dependencies. The exit code reflects the object's state (see peer help exit-codes).",
		Example:           "  peer why web",
		Args:              objectArgs(1, 1),
		ValidArgsFunction: c.completeObject,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.oneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			why, err := c.peer().Why(cmd.Context(), &apiv1.WhyRequest{Key: key})
			if err != nil {
				return err
			}
			if output == "" {
				c.print(c.style().Why(why))
			} else if err := c.printMessage(why, output); err != nil {
				return err
			}
			return byVerdict(why.GetVerdict())
		},
	}
	outputFlag(cmd, &output)
	return cmd
}
