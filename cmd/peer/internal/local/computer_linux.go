package local

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/labs"
	"starling.dev/starling/daemon"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/containers/reaper"
)

// ThisComputer returns the computer that runs the program.
func ThisComputer() command.Computer { return linuxMachine{} }

// linuxMachine is a computer that can run a peer.
type linuxMachine struct{}

func (linuxMachine) AddCommands(c *command.Parts, root *cobra.Command) {
	command.AddGroup(root, "Local", command.Here(upCommand(c.Build)), command.Here(joinCommand(c.Build)),
		command.Here(installCommand()), command.Here(leaveCommand(c)))
	command.AddGroup(root, "Test", labs.LabCommand(), labs.SimCommand(c))
	root.AddCommand(
		helperCommand("logger ARG", oci.RunLogger), helperCommand("guard ARG", oci.RunGuard), serveSitesCommand(), labs.DemoImageCommand(),
		helperCommand("reaper ARG...", reaper.Run), loadAppArmorCommand(), loadDRBDCommand(), deputyCommand(),
	)
}

func (linuxMachine) Restorer(c *command.Parts, cmd *cobra.Command) command.RestoreFunc {
	f := &daemonFlags{build: c.Build, level: "info"}
	f.addIdentity(cmd)
	f.addName(cmd)

	return func(backup io.Reader, confirmed bool) (time.Time, error) {
		cfg, err := f.config(cmd.ErrOrStderr())
		if err != nil {
			return time.Time{}, err
		}
		return daemon.Restore(cmd.Context(), cfg, backup, confirmed)
	}
}

func (linuxMachine) Examine(ctx context.Context) (*apiv1.DoctorResponse, error) {
	return daemon.Examine(ctx)
}

func (linuxMachine) HasRunPeer() bool { return daemon.HasRun() }
