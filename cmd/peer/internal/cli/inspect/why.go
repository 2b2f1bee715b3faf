package inspect

import (
	"cmp"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// WhyCommand returns `peer why`.
func WhyCommand(c *command.Parts) *cobra.Command {
	var output string
	var strict bool
	cmd := &cobra.Command{
		Use: "why OBJ", Short: "Explain why an object does not work, and what to do",
		Long: "Show the one cause that keeps an object from its desired state, on which machine and since when, and what to do\n" +
			"about it, followed by the chain of dependencies. Also show findings: what is wrong although the steps are done,\n" +
			"such as a closed port or an expired certificate. The exit code reflects the object's state (see peer help exit-codes).",
		Example:           "  peer why web",
		Args:              command.ObjectArgs(1, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OneObject(cmd.Context(), args)
			if err != nil {
				return err
			}
			why, err := c.Conn.Peer().Why(cmd.Context(), &apiv1.WhyRequest{Key: key})
			if err != nil {
				return c.Keys.WithSuggestion(cmd.Context(), key, err)
			}
			if output == "" {
				c.Term.Print(c.Term.Style().Why(why))
			} else if err := c.Term.PrintMessage(why, output); err != nil {
				return err
			}
			return cmp.Or(byVerdict(why.GetVerdict()), bySeverity(strict, why.GetSeverity()))
		},
	}
	strictFlag(cmd, &strict)
	terminal.OutputFlag(cmd, &output)
	return cmd
}
