package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"starling.dev/starling/oci"
	"starling.dev/starling/oci/reaper"
)

const rootHelp = `Starling is a cluster of peers that runs containers. Every machine runs this program;
there is no server and no leader, so any peer accepts any command.

Write an object as KIND/NAME or KIND/NAMESPACE/NAME. Without KIND, it is the pod of that name or,
if there is none, the deployment or job.

The commands that you need first: apply, status, why, logs, plan and rollback.`

func rootCommand(c *cli) *cobra.Command {
	root := &cobra.Command{
		Use: "peer", Short: "Run containers on a cluster of peers", Long: rootHelp,
		Version: version, SilenceUsage: true, SilenceErrors: true,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			_, err := c.socketPath()
			return err
		},
	}
	root.SetIn(c.in)
	root.SetOut(c.out)
	root.SetErr(c.errs)
	c.addFlags(root)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(helpCommand())
	root.AddCommand(
		runCommand(c), deployCommand(c), applyCommand(c), planCommand(c), editCommand(c), deleteCommand(c),
		restartCommand(c), switchCommand(c), rollbackCommand(c), rollCommand(c),
		getCommand(c), statusCommand(c), whyCommand(c), historyCommand(c), eventsCommand(c), analyzeCommand(c), metricsCommand(c), explainCommand(c), verifyCommand(c),
		logsCommand(c), execCommand(c), forwardCommand(c), waitCommand(c),
		machineCommand(c), inviteCommand(c), imageCommand(c), copyCommand(c), topCommand(c), doctorCommand(c), debugCommand(c),
		secretCommand(c), volumeCommand(c), jobCommand(c), contextCommand(c), relayCommand(c), upgradeCommand(c), backupCommand(c), here(restoreCommand(c)),
		here(upCommand()), here(joinCommand()), here(installCommand()), here(leaveCommand()), labCommand(), simCommand(c),
		helperCommand("logger ARG", oci.RunLogger), helperCommand("guard ARG", oci.RunGuard), serveSitesCommand(), demoImageCommand(),
		helperCommand("reaper ARG...", reaper.Run), exitCodesTopic(),
	)
	root.AddCommand(habitCommands(c)...)
	c.completeFlags(root)
	return root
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
