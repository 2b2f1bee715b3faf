package inspect

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/cmd/peer/internal/command"
)

// MetricsCommand returns `peer metrics`.
func MetricsCommand(c *command.Parts) *cobra.Command {
	return &cobra.Command{
		Use: "metrics", Short: "Print metrics for Prometheus",
		Long: "Print the metrics of the peer's machine and of the cluster in Prometheus' text format. The peer also serves them at\n" +
			"/metrics on its socket, and over HTTP to those in the machine's spec.metrics.allow.",
		Example: "  peer metrics > /var/lib/prometheus/node-exporter/starling.prom\n  curl --unix-socket /run/starling/peer.sock http://peer/metrics",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := c.Conn.Peer().Metrics(cmd.Context())
			if err != nil {
				return err
			}
			c.Term.Print(text)
			return nil
		},
	}
}
