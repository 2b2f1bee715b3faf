package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
)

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
