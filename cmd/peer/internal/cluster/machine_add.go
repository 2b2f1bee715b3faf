package cluster

import (
	"cmp"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/remote"
)

func machineAddCommand(c *command.Parts) *cobra.Command {
	in := remote.Installer{Say: c.Term.Say}
	var begin string
	var fix bool
	var releases releaseFlags
	cmd := &cobra.Command{
		Use: "add USER@HOST... [-- FLAGS OF up]", Short: "Install the program on machines over SSH, and add them to the cluster",
		Long: "Install containerd and this program where they are missing, check each machine, and add it to the cluster.\n" +
			"If there is no cluster yet, the first machine creates one, which becomes the current context.\n" +
			"The user must be root, or have sudo without a password. On macOS and Windows, name the program for Linux with --release.",
		Example: "  peer machine add root@m1 root@m2 root@m3\n  peer machine add root@192.0.2.7 --name m4 -- --memory=8Gi\n" +
			"  peer machine add root@m5 --release starling_0.5.0_linux_arm64.tar.gz",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := in.Parse(args, cmd.ArgsLenAtDash()); err != nil {
				return err
			}
			programs, err := releases.programs(c.Build)
			if err != nil {
				return err
			}
			in.Programs = programs
			in.Fix = func(h remote.Host, commands string) bool {
				c.Term.Say("The firewall of %s drops the cluster's traffic. These commands open it:\n\n%s\n", h, commands)
				return fix || (c.Term.HasTerminal() && c.Term.Confirm(cmd.Context(), "Run them there?"))
			}
			all, err := remote.Load(c.Env)
			on, _, unknown := c.Conn.Context()
			if err = cmp.Or(err, unknown); err != nil {
				return err
			}
			if begin == "" && on == remote.Local && !c.Computer.HasRunPeer() {
				begin = "default"
			}
			if begin == "" {
				return in.Add(cmd.Context(), all, on, c.Conn.Peer())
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
