package cli

import (
	"os"
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/command"
)

// A command that was meant for a machine of a lab must not remove this machine from its cluster.
func TestLocalCommandsRefuseOtherMachines(t *testing.T) {
	for _, name := range []string{"up", "join", "install", "leave"} {
		for _, flag := range []string{"--lab=2", "--socket=/nowhere"} {
			execute(t, "", typed{args: []string{name, flag}}).wantErr(t, 1, name+" acts on the machine that it runs on")
		}
	}
}

// A machine of a lab shares the disk and the containers of the computer. Commands that run on it must not
// remove or purge the computer's own peer.
func TestLocalCommandsSpareTheComputerOfALab(t *testing.T) {
	t.Setenv(command.LabEnv, "mine/2")
	root := rootCommand(quiet(os.Getenv))
	for _, name := range []string{"up", "join", "install", "leave"} {
		cmd, _, err := root.Find([]string{name})
		if err != nil {
			t.Fatal(err)
		}
		// Run the check only: if it fails, the test must not purge anything.
		if err := cmd.PreRunE(cmd, nil); err == nil || !strings.Contains(err.Error(), "machine mine/2 is only a network namespace on it") {
			t.Errorf("peer %s: %v", name, err)
		}
	}
}
