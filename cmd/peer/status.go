package main

import (
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
)

// statusLines is how many of a pod's last log lines `peer status` shows.
const statusLines = 5

func statusCommand(c *cli) *cobra.Command {
	var net bool
	var output string
	cmd := &cobra.Command{
		Use: "status [KIND|OBJ]", Short: "Show the state of objects",
		Long: "Show the state of each step of an object: what it waits for, since when, and how long it worked, as well as\n" +
			"conflicting edits and the last output of a pod's containers. Without an object, or with a kind, show one line per\n" +
			"object. The exit code reflects the state of the object, or of the worst one (see peer help exit-codes).",
		Example:           "  peer status\n  peer status pods\n  peer status web\n  peer status machine/m1 --net",
		Args:              objectArgs(0, 1),
		ValidArgsFunction: c.completeGet,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := c.someObjects(cmd.Context(), args)
			if err != nil {
				return err
			}
			got, err := c.peer().Status(cmd.Context(), &apiv1.StatusRequest{Key: key, Net: net, Lines: statusLines})
			if err != nil {
				return err
			}
			if err := c.printStatus(got, output, key.GetName() != ""); err != nil {
				return err
			}
			for _, i := range c.peer().Arriving(cmd.Context(), got.GetObjects()) {
				c.say("%s", text.Transfer(i))
			}
			var verdicts []string
			for _, o := range got.GetObjects() {
				verdicts = append(verdicts, o.GetObject().GetVerdict())
			}
			return byVerdict(verdicts...)
		},
	}
	cmd.Flags().BoolVar(&net, "net", false, "for a machine: show everything that the cluster configured in its network")
	outputFlag(cmd, &output)
	return cmd
}

func (c *cli) printStatus(got *apiv1.StatusResponse, output string, one bool) error {
	style := c.style()
	if !one || output != "" {
		return c.show(got, output, style.Overview(got.GetObjects()))
	}
	for _, o := range got.GetObjects() {
		c.print(style.Status(o))
	}
	if lines := got.GetLastLines(); len(lines) > 0 {
		c.print("\nlast lines:\n  " + strings.Join(lines, "\n  ") + "\n")
	}
	if got.GetNet() != "" {
		c.print("\n" + strings.TrimSuffix(got.GetNet(), "\n") + "\n")
	}
	c.print(style.AnyView(got.GetView()))
	return nil
}
