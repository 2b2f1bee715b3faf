package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/client/text"
	"starling.dev/starling/remote"
)

func contextCommand(c *cli) *cobra.Command {
	cmd := group(&cobra.Command{
		Use: "context", Short: "Keep names for the clusters that you use",
		Long: "A context is a name for some machines of a cluster. Commands go to the first one that answers.\n" +
			"`peer login` adds a context for a user, and `peer context add` one that works as root over SSH.\n" +
			"They use the current context, unless --on or $" + onEnv + " names another. The context `local` is this machine.",
	})
	edit := func(use, short, example string, least int, do func(context.Context, *remote.Contexts, []string) error) {
		cmd.AddCommand(&cobra.Command{Use: use, Short: short, Example: "  peer context " + example, RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < least || len(args) > least && !strings.HasSuffix(use, "...") {
				return fmt.Errorf("write %s", cmd.UseLine())
			}
			all, err := remote.Load(c.env)
			if err == nil && do != nil {
				if err = do(cmd.Context(), all, args); err == nil {
					err = all.Save()
				}
			}
			if err == nil {
				c.term.print(text.Table(all.Rows()))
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

// relayCommand is the other end of --on.
func relayCommand(c *cli) *cobra.Command {
	return &cobra.Command{
		Use: "relay CLUSTER", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			socket, _ := c.conn.socketPath()
			return remote.Relay(cmd.Context(), socket, args[0], c.term.in, c.term.out)
		},
	}
}

func machineAddCommand(c *cli) *cobra.Command {
	in := remote.Installer{Say: c.term.say}
	var begin string
	var fix bool
	var releases releaseFlags
	cmd := &cobra.Command{
		Use: "add USER@HOST... [-- FLAGS OF up]", Short: "Install the program on machines over SSH, and add them to the cluster",
		Long: "Install containerd and this program where they are missing, check each machine, and add it to the cluster.\n" +
			"If there is no cluster yet, the first machine creates one, which becomes the current context.\n" +
			"The user must be root, or have sudo without a password. On macOS and Windows, name the program for Linux with --release.",
		Example: "  peer machine add root@m1 root@m2 root@m3\n  peer machine add root@192.0.2.7 --name m4 -- --memory=8Gi\n" +
			"  peer machine add root@m5 --release starling_0.2.0_linux_arm64.tar.gz",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := in.Parse(args, cmd.ArgsLenAtDash()); err != nil {
				return err
			}
			programs, err := releases.programs(c.build)
			if err != nil {
				return err
			}
			in.Programs = programs
			in.Fix = func(h remote.Host, commands string) bool {
				c.term.say("The firewall of %s drops the cluster's traffic. These commands open it:\n\n%s\n", h, commands)
				return fix || (c.term.hasTerminal() && c.term.confirm(cmd.Context(), "Run them there?"))
			}
			all, err := remote.Load(c.env)
			on, _, unknown := c.conn.context()
			if err = cmp.Or(err, unknown); err != nil {
				return err
			}
			if begin == "" && on == remote.Local && !c.computer.hasRunPeer() {
				begin = "default"
			}
			if begin == "" {
				return in.Add(cmd.Context(), all, on, c.conn.peer())
			}
			return in.Create(cmd.Context(), all, begin)
		},
	}
	cmd.Flags().StringVar(&begin, "new", "", "create another cluster, with a context of this `NAME`")
	cmd.Flags().StringVar(&in.Name, "name", "", "the machine's name (default: the host's name)")
	cmd.Flags().StringVar(&in.Replace, "replace", "", "`NAME` of a failed machine that this one replaces")
	cmd.Flags().BoolVar(&in.Member, "member", false, "add members, which run pods but can't change the cluster")
	cmd.Flags().BoolVar(&fix, "fix", false, "open a machine's firewall for the cluster without asking")
	cmd.Flags().BoolVar(&in.SkipChecks, "skip-checks", false, "add a machine although its checks find problems")
	releases.add(cmd)
	return cmd
}
