package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/cli/cluster"
	"starling.dev/starling/cmd/peer/internal/cli/containers"
	"starling.dev/starling/cmd/peer/internal/cli/dashboard"
	"starling.dev/starling/cmd/peer/internal/cli/data"
	"starling.dev/starling/cmd/peer/internal/cli/inspect"
	"starling.dev/starling/cmd/peer/internal/cli/people"
	"starling.dev/starling/cmd/peer/internal/cli/specs"
	"starling.dev/starling/cmd/peer/internal/cli/workloads"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
)

const rootHelp = `Starling is a cluster of peers that runs containers. Every machine runs this program;
there is no server and no leader, so any peer accepts any command.

Write an object as KIND/NAME or KIND/NAMESPACE/NAME. Without KIND, it is the pod of that name or,
if there is none, the deployment or job.

The commands that you need first: apply, status, why, logs, plan and rollback.`

func rootCommand(c *command.Parts) *cobra.Command {
	root := &cobra.Command{
		Use: "peer", Short: "Run containers on a cluster of peers", Long: rootHelp,
		Version: c.Build.Version, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if c.Term.Meter != nil {
				c.Term.Meter.Show(activityOf(cmd, args))
			}
			_, err := c.Conn.SocketPath()
			return cmp.Or(err, checkNamespaceFlags(c.Keys, cmd))
		},
	}
	root.SetIn(c.Term.In)
	root.SetOut(c.Term.Out)
	root.SetErr(c.Term.Errs)
	c.Conn.AddFlags(root)
	root.SetFlagErrorFunc(command.FlagError)
	root.SetHelpCommand(command.HelpCommand())
	addCommands(c, root)
	root.AddCommand(habitCommands(c)...)
	addNamespaceFlags(c.Keys, root)
	return root
}

// addCommands adds the commands, in the groups and the order of the help.
func addCommands(c *command.Parts, root *cobra.Command) {
	command.AddGroup(root, "Everyday",
		specs.DeployCommand(c), specs.ApplyCommand(c), specs.PlanCommand(c), inspect.AppsCommand(c), inspect.GetCommand(c),
		inspect.StatusCommand(c), inspect.WhyCommand(c), containers.LogsCommand(c), specs.RollbackCommand(c), dashboard.Command(c, runLine))
	command.AddGroup(root, "Workload",
		workloads.RunCommand(c), specs.EditCommand(c), specs.DeleteCommand(c), workloads.RestartCommand(c),
		workloads.SwitchCommand(c), workloads.RollCommand(c), workloads.WaitCommand(c), workloads.JobCommand(c))
	command.AddGroup(root, "Container",
		containers.ExecCommand(c), containers.CopyCommand(c), containers.ForwardCommand(c), inspect.TopCommand(c))
	command.AddGroup(root, "Data",
		data.ImageCommand(c), data.SecretCommand(c), data.VolumeCommand(c))
	command.AddGroup(root, "Inspection",
		inspect.HistoryCommand(c), inspect.EventsCommand(c), inspect.AnalyzeCommand(c), inspect.MetricsCommand(c),
		inspect.ExplainCommand(c), inspect.VerifyCommand(c), inspect.DebugCommand(c))
	command.AddGroup(root, "Cluster",
		cluster.MachineCommand(c), cluster.InviteCommand(c), cluster.ContextCommand(c), cluster.DoctorCommand(c),
		cluster.UpgradeCommand(c), cluster.BackupCommand(c), command.Here(cluster.RestoreCommand(c)), cluster.AlertCommand(c))
	command.AddGroup(root, "People",
		people.LoginCommand(c), people.UserCommand(c), people.CanCommand(c))
	c.Computer.AddCommands(c, root)

	const other = "Other"
	command.AddGroup(root, other)
	root.SetHelpCommandGroupID(other)
	root.SetCompletionCommandGroupID(other)
	root.AddCommand(cluster.RelayCommand(c), specs.ImportCommand(c), exit.CodesTopic())
}

// alias hides a command under a word that people know from other tools.
func alias(cmd *cobra.Command, use string) *cobra.Command {
	cmd.Use, cmd.Hidden = use, true
	return cmd
}
