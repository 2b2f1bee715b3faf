package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

func whyCommand(c *cli) *cobra.Command {
	var output string
	var strict bool
	cmd := &cobra.Command{
		Use: "why OBJ", Short: "Explain why an object does not work, and what to do",
		Long: "Show the one cause that keeps an object from its desired state, on which machine and since when, and what to do\n" +
			"about it, followed by the chain of dependencies. Also show findings: what is wrong although the steps are done,\n" +
			"such as a closed port or an expired certificate. The exit code reflects the object's state (see peer help exit-codes).",
		Example:           "  peer why web",
		Args:              objectArgs(1, 1),
		ValidArgsFunction: c.complete.object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.keys.oneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			why, err := c.conn.peer().Why(cmd.Context(), &apiv1.WhyRequest{Key: key})
			if err != nil {
				return c.keys.withSuggestion(cmd.Context(), key, err)
			}
			if output == "" {
				c.term.print(c.term.style().Why(why))
			} else if err := c.term.printMessage(why, output); err != nil {
				return err
			}
			return cmp.Or(byVerdict(why.GetVerdict()), bySeverity(strict, why.GetSeverity()))
		},
	}
	strictFlag(cmd, &strict)
	outputFlag(cmd, &output)
	return cmd
}
