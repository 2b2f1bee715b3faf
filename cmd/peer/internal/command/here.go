package command

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
)

// LabEnv is the environment variable that names a lab's machine, as NAME/N, for commands under `peer lab exec`.
const LabEnv = "PEER_LAB"

// Here protects commands that act on the machine that they run on. They fail if the flags select another
// machine, or if they run on a lab's machine. Such a machine is only a network namespace: its disk, containers
// and services belong to this computer.
func Here(cmd *cobra.Command) *cobra.Command {
	inLab := "remove a machine with `peer lab kill N` and `peer machine remove NAME`"
	if cmd.Name() == "restore" {
		inLab = "see docs/guide/upgrade.md#rehearse-a-restore-in-a-lab"
	}

	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		for _, flag := range []string{"lab", "socket", "on"} {
			if cmd.Flags().Changed(flag) {
				return fmt.Errorf("--%s: peer %s acts on the machine that it runs on; run it there. In a lab, %s", flag, cmd.Name(), inLab)
			}
		}
		if at := os.Getenv(LabEnv); at != "" && !cmd.Flags().Changed("data") {
			return fmt.Errorf("peer %s acts on this whole computer, but machine %s is only a network namespace on it; %s", cmd.Name(), at, inLab)
		}
		return nil
	}
	return cmd
}
