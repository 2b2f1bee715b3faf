package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/feature/upgrade"
)

const upgradeHelp = `Upgrade all machines to the release in FILE, a signed archive; name one for each architecture. Each machine tries
the new version. If it gets worse, it returns to the old version, and the upgrade stops. The upgrade continues
if you interrupt this command. To go back, name the archive of the old release.
A release that would ignore a field in use, or open something that is closed, is refused.

The machines go in the order of their names; one that already reports the archive's version is skipped. The file
release.pub in the data directory may hold several further trusted keys. dpkg still lists the old version afterwards.

A machine is healthy if its steps, pods, services, sites, DNS and connections work as before. Its probation fails if:
  - the new peer ends, or is unhealthy for --timeout in all;
  - a container restarts or fails without an edit, except a job or a worker that has finished its work;
  - at least five requests to its sites fail, at more than twice the earlier rate plus one percentage point.

With a --timeout above 30s, the pods of a machine whose new version hangs are replaced. While a peer restarts, packets
that it translates between IPv4 and IPv6 pause. WebSockets and downloads through its sites continue for up to ten
minutes.`

const finishHelp = `Continue an upgrade, and wait for its end: retry a failed machine, and upgrade those that were paused or silent.

If a machine falls silent during an upgrade, the others wait until this command leaves it out.`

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
		Long:    upgradeHelp,
		Example: "  peer upgrade starling_0.5.0_linux_amd64.tar.gz\n  peer upgrade starling_0.4.0_linux_amd64.tar.gz --only m3",
		Args:    fileArg, RunE: run(u.Start),
	}
	finish := &cobra.Command{
		Use: "finish", Short: "Continue a paused or failed upgrade, and wait for its end", Long: finishHelp,
		Args: cobra.NoArgs, RunE: run(u.Start),
	}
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
