package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/upgrade"
)

// UpgradeCommand returns `peer upgrade`.
func UpgradeCommand(c *command.Parts) *cobra.Command {
	u := &upgrade.Cluster{Check: 10 * time.Second, Timeout: 15 * time.Second, Say: c.Term.Say}
	run := func(do func(context.Context, []string) error) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error {
			u.Peer, u.Author = c.Conn.Peer(), c.Conn.Author()
			check, timeout := command.Duration{To: &u.Check}, command.Duration{To: &u.Timeout}
			if err := errors.Join(check.AtMost("--check", time.Hour), timeout.AtMost("--timeout", time.Hour)); err != nil {
				return err
			}
			if err := do(cmd.Context(), args); err != nil {
				return err
			}
			rows, err := u.Status(cmd.Context())
			c.Term.Print(c.Term.Style().Table(rows))
			return err
		}
	}
	cmd := &cobra.Command{
		Use: "upgrade FILE...", Short: "Upgrade all machines to a release, one after the other; containers keep running",
		Long: "Upgrade all machines to the release in FILE, a signed archive; name one for each architecture. Each machine tries\n" +
			"the new version. If it gets worse, it returns to the old version, and the upgrade stops. The upgrade continues\nif you interrupt this command. To go back, name the archive of the old release.",
		Example: "  peer upgrade starling_0.2.0_linux_amd64.tar.gz\n  peer upgrade starling_0.2.0_linux_amd64.tar.gz --only m3",
		Args:    fileArg, RunE: run(u.Start),
	}
	finish := &cobra.Command{Use: "finish", Short: "Continue a paused or failed upgrade, and wait for its end", Args: cobra.NoArgs, RunE: run(u.Start)}
	for _, cmd := range []*cobra.Command{cmd, finish} {
		cmd.Flags().StringSliceVar(&u.Only, "only", nil, "upgrade only these `MACHINES`, and pause the others")
		cmd.Flags().Var(command.Duration{To: &u.Check}, "check", "how long each machine must be healthy with the new version")
		cmd.Flags().Var(command.Duration{To: &u.Timeout}, "timeout", "how long a machine may be unhealthy, including the start of its peer")
	}
	cmd.AddCommand(finish,
		&cobra.Command{Use: "status", Short: "Show the version and the upgrade of each machine", Args: cobra.NoArgs,
			RunE: run(func(context.Context, []string) error { return nil })},
		&cobra.Command{Use: "pause", Short: "Stop the upgrade after the current machine", Args: cobra.NoArgs,
			RunE: run(func(ctx context.Context, _ []string) error { return u.Pause(ctx) })})
	return cmd
}
