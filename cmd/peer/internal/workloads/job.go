package workloads

import (
	"context"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// JobCommand returns `peer job`.
func JobCommand(c *command.Parts) *cobra.Command {
	jobs := command.Group(&cobra.Command{
		Use: "job", Short: "Run jobs", Long: "Jobs are declared in specs; see `peer explain job`.",
	})
	add := func(name, short, flags string, do func(command.Workloads, context.Context, *apiv1.Key) error) *cobra.Command {
		cmd := &cobra.Command{
			Use: name + " JOB", Short: short, Example: "  peer job " + name + " report" + flags, Args: command.ExactArgs(1, "one job"),
		}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			key, err := c.Keys.OfKind(cmd.Context(), "Job", args[0])
			if err != nil {
				return err
			}
			return do(c.Workloads(), cmd.Context(), key)
		}
		jobs.AddCommand(cmd)
		return cmd
	}
	var follow bool
	add("run", "Run a job now", " -f", func(s command.Workloads, ctx context.Context, key *apiv1.Key) error {
		code, err := s.Run(ctx, key, follow)
		if code > 0 {
			return &exit.Status{Code: code, Err: err}
		}
		return err
	}).Flags().BoolVarP(&follow, "follow", "f", false, "print its output, and end with its exit code")
	add("cancel", "Stop a job's current runs, which then count as failed", "", command.Workloads.Cancel)
	return jobs
}
