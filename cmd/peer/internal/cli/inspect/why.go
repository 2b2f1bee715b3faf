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
	var strict, details bool
	cmd := &cobra.Command{
		Use: "why OBJ", Short: "Explain why an object does not work, and what to do",
		Long: "Show the deepest cause that keeps an object from doing its work, the last edit, and what to do. --details adds the\n" +
			"chain of steps, with machines and times, and all findings about the object and its dependencies.\n" +
			"The exit code reflects the object's state (see peer help exit-codes).",
		Example:           "  peer why web\n  peer why site/shop --details",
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
			format := c.Term.Style().ShortWhy
			if details {
				format = c.Term.Style().Why
			}
			if output == "" {
				c.Term.Print(format(why))
			} else if err := c.Term.PrintMessage(why, output); err != nil {
				return err
			}
			return cmp.Or(byVerdict(why.GetVerdict()), bySeverity(strict, why.GetSeverity()))
		},
	}
	cmd.Flags().BoolVar(&details, "details", false, "also show the chain of steps and all remarks")
	strictFlag(cmd, &strict)
	terminal.OutputFlag(cmd, &output)
	return cmd
}
