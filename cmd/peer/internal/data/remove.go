package data

import (
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// removeCommand returns a command rm, which is `peer delete` for one kind.
func removeCommand(c *command.Parts, kind, short, example string) *cobra.Command {
	cmd := &cobra.Command{
		Use: "rm " + strings.ToUpper(kind), Aliases: []string{"remove"}, Short: short, Example: example,
		Args: command.ExactArgs(1, "one "+strings.ToLower(kind)),
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OfKind(cmd.Context(), kind, args[0])
			if err != nil {
				return err
			}
			return c.Change(cmd.Context(), "", &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_DELETE, Key: key})
		},
	}
	c.AddDryRunFlag(cmd)
	c.AddDeletionFlags(cmd)
	return cmd
}
