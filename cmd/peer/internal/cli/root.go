package cli

import (
	"fmt"
	"os"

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
		dashboardCommand(c))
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

// addGroup adds commands under a heading of the help. The name is one word: scripts/release finds the headings by that.
func addGroup(root *cobra.Command, name string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: name, Title: name + " commands:"})
	for _, cmd := range commands {
		cmd.GroupID = name
		root.AddCommand(cmd)
	}
}

// labEnv is the environment variable that names a lab's machine, as NAME/N, for commands under `peer lab exec`.
const labEnv = "PEER_LAB"

// here protects commands that act on the machine that they run on. They fail if the flags select another
// machine, or if they run on a lab's machine. Such a machine is only a network namespace: its disk, containers
// and services belong to this computer.
func here(cmd *cobra.Command) *cobra.Command {
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		for _, flag := range []string{"lab", "socket", "on"} {
			if cmd.Flags().Changed(flag) {
				return fmt.Errorf("--%s: peer %s acts on the machine that it runs on; run it there. In a lab, "+
					"remove a machine with `peer lab kill N` and `peer machine remove NAME`", flag, cmd.Name())
			}
		}
		if at := os.Getenv(labEnv); at != "" && !cmd.Flags().Changed("data") {
			return fmt.Errorf("peer %s acts on this whole computer, but machine %s is only a network namespace on it; "+
				"remove it with `peer lab kill N` and `peer machine remove NAME`", cmd.Name(), at)
		}
		return nil
	}
	return cmd
}

// alias hides a command under a word that people know from other tools.
func alias(cmd *cobra.Command, use string) *cobra.Command {
	cmd.Use, cmd.Hidden = use, true
	return cmd
}
