package cluster

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

func machineRTTCommand(c *command.Parts) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "rtt [NAME...]", Short: "Show the round-trip times between the machines",
		Long: "Show the round-trip times from each machine to each other one, as the median of its last five probes. A time with ~ is\n" +
			"estimated from network coordinates, because the machine was not asked. A dash means that no probe was answered lately.",
		Example:           "  peer machine rtt\n  peer machine rtt m1 m7",
		ValidArgsFunction: c.Complete.Machine,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return fmt.Errorf("name two machines or more, or none for all: %s", cmd.UseLine())
			}
			req := &apiv1.RoundTripsRequest{}
			for _, name := range args {
				req.Machines = append(req.Machines, strings.TrimPrefix(name, "machine/"))
			}

			got, err := c.Conn.Peer().RoundTrips(cmd.Context(), req)
			if err != nil {
				return err
			}
			return c.Term.Show(got, output, c.Term.Style().Table(roundTripRows(got)))
		},
	}
	c.Term.TableFlag(cmd, &output)
	return cmd
}

// roundTripRows returns a row for each source, and a column for each destination.
func roundTripRows(got *apiv1.RoundTripsResponse) [][]string {
	cells := map[[2]string]string{}
	for _, trip := range got.GetTrips() {
		cell := fmt.Sprintf("%.2fms", trip.GetMs())
		if trip.GetEstimated() {
			cell = "~" + cell
		}
		cells[[2]string{trip.GetFrom(), trip.GetTo()}] = cell
	}

	rows := [][]string{append([]string{"FROM"}, got.GetMachines()...)}
	for _, from := range got.GetMachines() {
		row := []string{from}
		for _, to := range got.GetMachines() {
			cell, known := cells[[2]string{from, to}]
			if !known && from != to {
				cell = "-"
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	return rows
}
