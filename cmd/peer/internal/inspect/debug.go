package inspect

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// DebugCommand returns `peer debug`.
func DebugCommand(c *command.Parts) *cobra.Command {
	cmd := &cobra.Command{Use: "debug", Short: "Data for debugging", Hidden: true}
	cmd.AddCommand(
		debugPart(c, "state-hash", "Print the hash of all replicated data, which is equal on peers with equal data",
			func(d *apiv1.DebugResponse) {
				c.Term.Print(d.GetStateHash() + "\n")
			}),
		debugPart(c, "figures", "Print the peer's counters", func(d *apiv1.DebugResponse) {
			for _, name := range slices.Sorted(maps.Keys(d.GetFigures())) {
				c.Term.Print(fmt.Sprintf("%s %d\n", name, d.GetFigures()[name]))
			}
		}),
	)
	return cmd
}

func debugPart(c *command.Parts, use, short string, print func(*apiv1.DebugResponse)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			got, err := c.Conn.Peer().Debug(cmd.Context(), &apiv1.DebugRequest{})
			if err != nil {
				return err
			}
			print(got)
			c.Term.View(got.GetView())
			return nil
		},
	}
}
