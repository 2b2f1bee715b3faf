package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/remote"
)

// ContextCommand returns `peer context`.
func ContextCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "context", Short: "Keep names for the clusters that you use",
		Long: "A context is a name for some machines of a cluster. Commands go to the first one that answers.\n" +
			"`peer login` adds a context for a user, and `peer context add` one that works as root over SSH.\n" +
			"They use the current context, unless --on or $" + command.OnEnv + " names another. The context `local` is this machine.",
	})
	edit := func(use, short, example string, least int, do func(context.Context, *remote.Contexts, []string) error) {
		cmd.AddCommand(&cobra.Command{Use: use, Short: short, Example: "  peer context " + example, RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < least || len(args) > least && !strings.HasSuffix(use, "...") {
				return fmt.Errorf("write %s", cmd.UseLine())
			}
			all, err := remote.Load(c.Env)
			if err == nil && do != nil {
				if err = do(cmd.Context(), all, args); err == nil {
					err = all.Save()
				}
			}
			if err == nil {
				c.Term.Print(c.Term.Style().Table(all.Rows()))
			}
			return err
		}})
	}
	edit("ls", "List the contexts; the current one is marked *", "ls", 0, nil)
	edit("add NAME USER@HOST...", "Name a cluster and use it; one host is enough to find the others", "add shop root@m1", 2,
		func(ctx context.Context, all *remote.Contexts, args []string) error {
			return all.Add(ctx, args[0], args[1:])
		})
	edit("use NAME", "Choose the current context", "use shop", 1,
		func(_ context.Context, all *remote.Contexts, args []string) error { return all.Use(args[0]) })
	edit("rm NAME", "Forget a context; its cluster is not changed", "rm shop", 1,
		func(_ context.Context, all *remote.Contexts, args []string) error { return all.Remove(args[0]) })
	return cmd
}

// RelayCommand is the other end of --on.
func RelayCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "relay CLUSTER", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			socket, _ := c.Conn.SocketPath()
			return remote.Relay(cmd.Context(), socket, args[0], c.Term.In, c.Term.Out)
		},
	}
}
