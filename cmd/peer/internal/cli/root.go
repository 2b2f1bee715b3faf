package cli

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/cluster"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/containers"
	"starling.dev/starling/cmd/peer/internal/dashboard"
	"starling.dev/starling/cmd/peer/internal/data"
	"starling.dev/starling/cmd/peer/internal/exit"
	"starling.dev/starling/cmd/peer/internal/inspect"
	"starling.dev/starling/cmd/peer/internal/people"
	"starling.dev/starling/cmd/peer/internal/specs"
	"starling.dev/starling/cmd/peer/internal/workloads"
)

const rootHelp = `Starling runs containers on a cluster of peers. Every machine runs this program; there is no server and
no leader. Any manager accepts any command. A member runs pods, but can't change the cluster.

  peer deploy       run the Compose file or the Dockerfile of this directory
  peer apps         list the problems, and the apps with their URLs
  peer why          explain the worst problem
  peer logs NAME    read the output of an app

A NAME is an app (web), a project (shop), or an app of a project (shop/web, or web -n shop). A project is a
namespace; project/shop names it even if an app is called shop. Write any other object as KIND/NAME or
KIND/NAMESPACE/NAME. On a terminal, status, why, history and events also take its bare name, if that is unique.

Each peer answers from its own copy of the cluster, and names the machines that it can't reach on standard error.
Tables fit a terminal; pipes and -o wide get whole values. TERM=dumb turns off colours and progress lines.

Words of other tools work where they mean the same, such as ps, describe, diff, inspect, rm, scale, port-forward,
stats, images, node, drain, compose up and rollout status. So does KIND NAME in two words.`

func rootCommand(c *command.Parts) *cobra.Command {
	root := &cobra.Command{
		Use: "peer", Short: "Run containers on a cluster of peers", Long: rootHelp,
		Version: c.Build.Version, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if c.Term.Meter != nil {
				c.Term.Meter.Show(activityOf(cmd, args))
			}
			c.Term.NamesDefault = c.Keys.Default() != ""
			_, err := c.Conn.SocketPath()
			return cmp.Or(err, refuseUnusedFlags(cmd), checkNamespaceFlags(c.Keys, cmd))
		},
	}
	root.SetIn(c.Term.In)
	root.SetOut(c.Term.Out)
	root.SetErr(c.Term.Errs)
	c.Conn.AddFlags(root)
	root.SetFlagErrorFunc(command.FlagError)
	root.SetUsageFunc(command.Usage())
	root.SetHelpCommand(command.HelpCommand())
	addCommands(c, root)
	root.AddCommand(habitCommands(c)...)
	addNamespaceFlags(c.Keys, root)
	for _, cmd := range root.Commands() {
		if slices.Contains([]string{"scale", "roll", "switch", "stop", "start", "maintenance", "forward", "port-forward"}, cmd.Name()) {
			c.Keys.AcceptKindAndName(cmd)
		}
	}
	return root
}

// addCommands adds the commands, in the groups and the order of the help.
func addCommands(c *command.Parts, root *cobra.Command) {
	command.AddGroup(root, "Everyday",
		specs.DeployCommand(c), specs.ApplyCommand(c), specs.PlanCommand(c), inspect.AppsCommand(c), inspect.GetCommand(c),
		inspect.StatusCommand(c), inspect.WhyCommand(c), containers.LogsCommand(c), specs.RollbackCommand(c), dashboard.Command(c, runLine))
	command.AddGroup(root, "Workload",
		containers.WithLike(c, workloads.RunCommand(c)), specs.EditCommand(c), specs.DeleteCommand(c), specs.UpdateCommand(c),
		specs.ForkCommand(c), workloads.RestartCommand(c), workloads.StopCommand(c), workloads.StartCommand(c), workloads.MaintenanceCommand(c),
		workloads.SwitchCommand(c), workloads.RollCommand(c), workloads.WaitCommand(c), withList(c, workloads.JobCommand(c)))
	command.AddGroup(root, "Container",
		containers.ExecCommand(c), containers.CopyCommand(c), containers.ForwardCommand(c), inspect.TopCommand(c))
	command.AddGroup(root, "Data",
		data.ImageCommand(c), withList(c, data.SecretCommand(c)), data.VolumeCommand(c))
	command.AddGroup(root, "Inspection",
		inspect.HistoryCommand(c), inspect.EventsCommand(c), inspect.AnalyzeCommand(c), inspect.MetricsCommand(c),
		inspect.ExplainCommand(c), inspect.VerifyCommand(c), inspect.DebugCommand(c))
	command.AddGroup(root, "Cluster",
		cluster.MachineCommand(c), cluster.InviteCommand(c), cluster.ContextCommand(c), cluster.DoctorCommand(c),
		cluster.UpgradeCommand(c), cluster.BackupCommand(c), command.Here(cluster.RestoreCommand(c)), withList(c, cluster.AlertCommand(c)))
	command.AddGroup(root, "People",
		people.LoginCommand(c), people.LogoutCommand(c), people.WhoamiCommand(c), people.UserCommand(c), people.CanCommand(c))
	c.Computer.AddCommands(c, root)

	const other = "Other"
	command.AddGroup(root, other)
	root.SetHelpCommandGroupID(other)
	root.SetCompletionCommandGroupID(other)
	root.AddCommand(cluster.RelayCommand(c), exit.CodesTopic())
}

// alias hides a command under a word that people know from other tools.
func alias(cmd *cobra.Command, use string) *cobra.Command {
	cmd.Use, cmd.Hidden = use, true
	return cmd
}
