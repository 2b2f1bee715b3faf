package cli

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
)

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
