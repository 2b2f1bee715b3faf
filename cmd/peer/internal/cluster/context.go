package cluster

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/remote"
)

const contextHelp = "A context is a name for some machines of a cluster. Commands go to the first one that answers.\n" +
	"`peer login` adds a context for a user, and `peer context add` one that works as root over SSH.\n" +
	"They use the current context, unless --on or $" + command.OnEnv + " names another. The context `local` is this machine.\n\n" +
	"Contexts are kept in ~/.config/starling/contexts.json. Each command over SSH logs in once; ControlMaster and\n" +
	"ControlPersist save that time.\n\n" +
	"up, join, install, leave, lab and sim always act on this computer. They and `peer forward registry` exist only on Linux."

// ContextCommand returns `peer context`.
func ContextCommand(c *command.Parts) *cobra.Command {
	cmd := command.Group(&cobra.Command{
		Use: "context", Short: "Keep names for the clusters that you use",
		Long: contextHelp,
	})
	add := contextCommand(c, "add NAME USER@HOST...", 2,
		func(ctx context.Context, all *remote.Contexts, args []string) error {
			return all.Add(ctx, args[0], args[1:])
		})
	add.Short, add.Example = "Name a cluster and use it; one host is enough to find the others", "  peer context add prod root@m1"

	use := contextCommand(c, "use NAME", 1, func(_ context.Context, all *remote.Contexts, args []string) error { return all.Use(args[0]) })
	use.Short, use.Long = "Choose the current context, and its default namespace", defaultNamespaceHelp
	use.Example = "  peer context use prod\n  peer context use prod -n shop\n  peer context use prod -A"
	for _, sub := range []*cobra.Command{add, use} {
		sub.Flags().StringP("namespace", "n", "", "from now on, commands without -n use the namespace of this `NAME`")
	}
	use.Flags().BoolP("all-namespaces", "A", false, "remove the context's default namespace")
	use.MarkFlagsMutuallyExclusive("namespace", "all-namespaces")

	list := contextCommand(c, "ls", 0, nil)
	list.Short, list.Example, list.Aliases = "List the contexts; the current one is marked *", "  peer context ls", []string{"list"}

	rm := contextCommand(c, "rm NAME", 1, func(_ context.Context, all *remote.Contexts, args []string) error { return all.Remove(args[0]) })
	rm.Short, rm.Example = "Forget a context; its cluster is not changed", "  peer context rm prod"

	cmd.AddCommand(add, use, list, rm)
	return cmd
}

const defaultNamespaceHelp = `Choose the current context. With -n, also give it a default namespace.

The default applies to names such as web and deployment/web, to lists, and to specs that name no namespace. Messages
write the objects of the namespace "default" as KIND/NAME, so that form is refused if such an object exists; for
rollback and history, also if it has existed. To stop or restore another project as a whole, write namespace/NAME.

The default does not rename a Compose project, or move the cluster's configs and secrets registries and log-shipping.`

// contextCommand returns a command that edits the contexts, unless edit is nil, and lists them.
func contextCommand(c *command.Parts, use string, least int, edit func(context.Context, *remote.Contexts, []string) error) *cobra.Command {
	return &cobra.Command{Use: use, RunE: func(cmd *cobra.Command, args []string) error {
		if len(args) < least || (len(args) > least && !strings.HasSuffix(use, "...")) {
			return fmt.Errorf("write %s", cmd.UseLine())
		}
		all, err := remote.Load(c.Env)
		if err != nil {
			return err
		}

		if edit != nil {
			if err := edit(cmd.Context(), all, args); err != nil {
				return err
			}
			if err := setDefaultNamespace(cmd, all); err != nil {
				return err
			}
			if err := all.Save(); err != nil {
				return err
			}
		}
		c.Term.Print(c.Term.Style().Table(all.Rows()))
		return nil
	}}
}

// setDefaultNamespace applies -n or -A to the current context.
func setDefaultNamespace(cmd *cobra.Command, all *remote.Contexts) error {
	current := all.Named[all.Current]
	switch flags := cmd.Flags(); {
	case flags.Changed("namespace"):
		current.Namespace = flags.Lookup("namespace").Value.String()
		if err := command.CheckNamespace("-n", current.Namespace); err != nil {
			return err
		}
	case flags.Changed("all-namespaces"):
		current.Namespace = ""
	default:
		return nil
	}

	all.Named[all.Current] = current
	return nil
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
