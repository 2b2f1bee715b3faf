package cli

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/reaper"
)

func thisComputer() computer { return linuxMachine{} }

// linuxMachine is a computer that can run a peer.
type linuxMachine struct{}

func (linuxMachine) addCommands(c *cli, root *cobra.Command) {
	addGroup(root, "Local", here(upCommand(c.build)), here(joinCommand(c.build)), here(installCommand()), here(leaveCommand(c.build)))
	addGroup(root, "Test", labCommand(), simCommand(c))
	root.AddCommand(
		helperCommand("logger ARG", oci.RunLogger), helperCommand("guard ARG", oci.RunGuard), serveSitesCommand(), demoImageCommand(),
		helperCommand("reaper ARG...", reaper.Run), loadAppArmorCommand(),
	)
}

func (linuxMachine) restorer(c *cli, cmd *cobra.Command) restoreFunc {
	f := &daemonFlags{build: c.build}
	f.add(cmd)
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = f.Name != "name" && f.Name != "data" })

	return func(backup io.Reader) (time.Time, error) {
		cfg, err := f.config(cmd.ErrOrStderr())
		if err != nil {
			return time.Time{}, err
		}
		return daemon.Restore(cfg, backup)
	}
}

func (linuxMachine) examine(ctx context.Context) (*apiv1.DoctorResponse, error) {
	return daemon.Examine(ctx)
}

func (linuxMachine) hasRunPeer() bool { return daemon.HasRun() }
