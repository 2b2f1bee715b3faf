package local

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// Workstation is a computer without Linux. It controls clusters over SSH.
type Workstation struct{}

// linuxOnly lists the commands that a workstation lacks.
var linuxOnly = []string{
	"up", "join", "install", "leave", "lab", "sim", "logger", "guard", "reaper", "serve-sites", "load-apparmor", "load-drbd", "demo-image",
	"deputy",
}

func (Workstation) AddCommands(_ *command.Parts, root *cobra.Command) {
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

func (Workstation) Restorer(_ *command.Parts, cmd *cobra.Command) command.RestoreFunc {
	cmd.Flags().String("name", "", "the machine's name (default: the host's name)")
	return nil
}

func (Workstation) Examine(context.Context) (*apiv1.DoctorResponse, error) {
	return nil, errors.ErrUnsupported
}

func (Workstation) HasRunPeer() bool { return false }
