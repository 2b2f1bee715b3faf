package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

// computer is the one that runs the commands. Only with Linux can it be a machine of a cluster.
type computer interface {
	// addCommands adds the commands that run a peer here, or stand-ins for them.
	addCommands(c *cli, root *cobra.Command)
	// restorer adds the flags of a peer to `peer restore`, at least --name. It returns nil if no peer can run here.
	restorer(c *cli, cmd *cobra.Command) restoreFunc
	// examine checks the computer although no peer runs on it. It may return errors.ErrUnsupported.
	examine(ctx context.Context) (*apiv1.DoctorResponse, error)
	// hasRunPeer reports whether a peer runs here, or has run here.
	hasRunPeer() bool
}

// restoreFunc makes this computer the only member of the cluster in a decrypted backup. It returns the backup's time.
type restoreFunc func(backup io.Reader) (made time.Time, err error)

// workstation is a computer without Linux. It controls clusters over SSH.
type workstation struct{}

// linuxOnly lists the commands that a workstation lacks.
var linuxOnly = []string{
	"up", "join", "install", "leave", "lab", "sim", "logger", "guard", "reaper", "serve-sites", "load-apparmor", "demo-image",
}

func (workstation) addCommands(_ *cli, root *cobra.Command) {
	for _, name := range linuxOnly {
		root.AddCommand(&cobra.Command{
			Use: name, Short: "This command runs on Linux machines only", Hidden: true, DisableFlagParsing: true,
			RunE: func(cmd *cobra.Command, _ []string) error {
				return fmt.Errorf("`%s` runs on Linux machines only; run it there, or set one up from here with "+
					"`peer machine add USER@HOST --release FILE`", cmd.CommandPath())
			},
		})
	}
}

func (workstation) restorer(_ *cli, cmd *cobra.Command) restoreFunc {
	cmd.Flags().String("name", "", "the machine's name (default: the host's name)")
	return nil
}

func (workstation) examine(context.Context) (*apiv1.DoctorResponse, error) {
	return nil, errors.ErrUnsupported
}

func (workstation) hasRunPeer() bool { return false }
