package local

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/daemon"
	"starling.dev/starling/daemon/systemd"
	"starling.dev/starling/feature/containers/kernel"
	"starling.dev/starling/feature/volumes/drbd"
)

const installHelp = `Install the peer as a systemd service that starts at boot.

Each install replaces the flags of the last one, and restarts the peer. Containers keep running. Give --data before
the two dashes.`

// installCommand installs the peer as a systemd service.
func installCommand() *cobra.Command {
	var data string
	c := &cobra.Command{
		Use:   "install [-- FLAGS OF up]",
		Short: "Install the peer as a systemd service that starts at boot",
		Long:  installHelp,
		RunE: func(c *cobra.Command, args []string) error {
			return systemd.Install(c.Context(), c.OutOrStdout(), data, args)
		},
	}
	c.Flags().StringVar(&data, "data", daemon.DefaultData, "the peer's data directory")
	return c
}

// loadAppArmorCommand loads the containers' AppArmor profile. The systemd unit runs it before the peer, outside of the sandbox.
func loadAppArmorCommand() *cobra.Command {
	return &cobra.Command{
		Use: "load-apparmor", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return kernel.LoadAppArmor() },
	}
}

// loadDRBDCommand loads the module for synchronous volumes. The systemd unit runs it before the peer, outside of the sandbox.
// An upgrade recognizes a release with synchronous volumes by this command.
func loadDRBDCommand() *cobra.Command {
	return &cobra.Command{
		Use: "load-drbd", Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return drbd.Load() },
	}
}
