package cli

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/inspect"
)

// listOf returns a command ls, which is `peer get` for one kind.
func listOf(c *command.Parts, plural string) *cobra.Command {
	cmd := inspect.GetCommand(c)
	get := cmd.RunE
	cmd.Use, cmd.Aliases, cmd.Short, cmd.Long, cmd.Example = "ls", []string{"list"}, "List the "+plural, "", ""
	cmd.Args, cmd.ValidArgsFunction = cobra.NoArgs, cobra.NoFileCompletions
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return get(cmd, []string{plural}) }
	cmd.Flags().Lookup("at").Hidden = true // it needs one object
	return cmd
}

// withList adds ls to the group of commands for a kind.
func withList(c *command.Parts, group *cobra.Command) *cobra.Command {
	list := listOf(c, group.Name()+"s")
	list.Example = "  peer " + group.Name() + " ls -n shop"
	group.AddCommand(list)
	return group
}
