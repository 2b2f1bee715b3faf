package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// TopCommand returns `peer top`.
func TopCommand(c *command.Parts) *cobra.Command {
	var output, order string
	var watch bool
	window := time.Second
	cmd := &cobra.Command{
		Use: "top [pods|machines]", Short: "Show the current resource use of containers and machines",
		Long: "Measure what the containers, volumes and machines use, on all reachable machines. CPU is in cores, and network and disk\n" +
			"are in bytes per second, averaged over --for. Memory excludes cached files that the kernel can free at once. The\n" +
			"containers of a pod share its network, so each shows the pod's figures. An argument selects one table; JSON has all.",
		Example: "  peer top\n  peer top -w\n  peer top --sort memory --for 10s",
		Args:    topArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := terminal.OneOf("--sort", order, "cpu", "memory"); err != nil {
				return err
			}
			if err := (command.Duration{To: &window}).AtMost("--for", time.Minute); err != nil {
				return err
			}

			ask := func(ctx context.Context) (frame, error) {
				got, err := c.Conn.Peer().Top(ctx, &apiv1.TopRequest{WindowMs: window.Milliseconds()})
				if err == nil {
					got.Containers = slices.DeleteFunc(got.Containers, command.Outside[*apiv1.ContainerUsage](c.Keys.Namespace()))
					got.Volumes = slices.DeleteFunc(got.Volumes, command.Outside[*apiv1.VolumeData](c.Keys.Namespace()))
				}
				return func(t *terminal.Terminal, output string) error {
					var tables string
					switch {
					case len(args) == 0:
						tables = topTables(t.Style(), got, order == "memory", watch)
					case slices.Contains(podWords, args[0]):
						tables = t.Style().Top(got.GetContainers(), order == "memory")
					default:
						tables = t.Style().MachineUsage(got.GetMachines())
					}
					return t.Show(got, output, tables)
				}, err
			}
			return liveView{ask: ask, output: output, measures: window}.show(cmd.Context(), c.Term, watch)
		},
	}
	c.Term.TableFlag(cmd, &output)
	cmd.Flags().StringVar(&order, "sort", "cpu", "sort by cpu or memory")
	cmd.Flags().Var(command.Duration{To: &window}, "for", "how long to measure, at most a minute")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep measuring, until interrupted")
	return cmd
}

// The arguments of `peer top`.
var (
	podWords     = []string{"pods", "pod", "po"}
	machineWords = []string{"machines", "machine", "nodes", "node", "no"}
)

func topArgs(_ *cobra.Command, args []string) error {
	for i, word := range args {
		if i > 0 || !slices.Contains(slices.Concat(podWords, machineWords), word) {
			return fmt.Errorf("unexpected argument %q; write `peer top pods`, `peer top machines` or `peer top -n PROJECT`", word)
		}
	}
	return nil
}

// topTables returns the tables of an answer. A live view has the longest one last, since it is cut at the screen's end.
func topTables(style text.Style, got *apiv1.TopResponse, byMemory, live bool) string {
	tables := []string{style.Top(got.GetContainers(), byMemory)}
	if len(got.GetVolumes()) > 0 {
		tables = append(tables, style.Volumes(got.GetVolumes()))
	}
	if len(got.GetMachines()) > 0 {
		tables = append(tables, style.MachineUsage(got.GetMachines()))
	}

	if live {
		slices.Reverse(tables)
	}
	return strings.Join(tables, "\n")
}
