package main

import (
	"errors"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/daemon"
)

func doctorCommand(c *cli) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "doctor", Short: "Check this machine for problems that affect the cluster",
		Long:    "Check this machine for problems that affect the cluster, such as firewall rules and kernel settings. The exit code\nis 1 if there are any.",
		Example: "  peer doctor",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			got, err := c.peer().Doctor(cmd.Context(), &apiv1.DoctorRequest{})
			if none := (*client.NoPeerError)(nil); errors.As(err, &none) && none.Socket != "" && c.lab == "" {
				c.say("no peer is running here, so only the machine itself was checked")
				got, err = daemon.Examine(cmd.Context())
			}
			if err != nil {
				return err
			}
			if err := c.show(got, output, c.style().Findings(got)); err != nil {
				return err
			}
			if len(got.GetFindings()) > 0 {
				return &exitStatus{code: exitError}
			}
			return nil
		},
	}
	outputFlag(cmd, &output)
	return cmd
}
