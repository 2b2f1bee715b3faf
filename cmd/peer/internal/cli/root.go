package cli

import (
	"github.com/spf13/cobra"
)

const rootHelp = `Starling is a cluster of peers that runs containers. Every machine runs this program;
there is no server and no leader, so any peer accepts any command.

Write an object as KIND/NAME or KIND/NAMESPACE/NAME. Without KIND, it is the pod of that name or,
if there is none, the deployment or job.

The commands that you need first: apply, status, why, logs, plan and rollback.`

func rootCommand(c *cli) *cobra.Command {
	root := &cobra.Command{
		Use: "peer", Short: "Run containers on a cluster of peers", Long: rootHelp,
		Version: c.build.Version, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if c.term.meter != nil {
				c.term.meter.Show(activityOf(cmd, args))
			}
			_, err := c.conn.socketPath()
			return err
		},
	}
	root.SetIn(c.term.in)
	root.SetOut(c.term.out)
	root.SetErr(c.term.errs)
	c.conn.addFlags(root)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(helpCommand())
	addCommands(c, root)
	root.AddCommand(habitCommands(c)...)
	return root
}

// addCommands adds the commands, in the groups and the order of the help.
func addCommands(c *cli, root *cobra.Command) {
	addGroup(root, "Everyday",
		deployCommand(c), applyCommand(c), planCommand(c), getCommand(c), statusCommand(c), whyCommand(c), logsCommand(c), rollbackCommand(c),
		dashboardCommand(c, runLine))
	addGroup(root, "Workload",
		runCommand(c), editCommand(c), deleteCommand(c), restartCommand(c), switchCommand(c), rollCommand(c), waitCommand(c), jobCommand(c))
	addGroup(root, "Container", execCommand(c), copyCommand(c), forwardCommand(c), topCommand(c))
	addGroup(root, "Data", imageCommand(c), secretCommand(c), volumeCommand(c))
	addGroup(root, "Inspection",
		historyCommand(c), eventsCommand(c), analyzeCommand(c), metricsCommand(c), explainCommand(c), verifyCommand(c), debugCommand(c))
	addGroup(root, "Cluster",
		machineCommand(c), inviteCommand(c), contextCommand(c), doctorCommand(c), upgradeCommand(c), backupCommand(c), here(restoreCommand(c)),
		alertCommand(c))
	addGroup(root, "People", loginCommand(c), userCommand(c), canCommand(c))
	c.computer.addCommands(c, root)

	const other = "Other"
	addGroup(root, other)
	root.SetHelpCommandGroupID(other)
	root.SetCompletionCommandGroupID(other)
	root.AddCommand(relayCommand(c), importCommand(c), exitCodesTopic())
}

// alias hides a command under a word that people know from other tools.
func alias(cmd *cobra.Command, use string) *cobra.Command {
	cmd.Use, cmd.Hidden = use, true
	return cmd
}
