package inspect

import (
	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/command"
)

// VerifyCommand returns `peer verify`.
func VerifyCommand(c *command.Parts) *cobra.Command {
	var dot, svg bool
	cmd := &cobra.Command{
		Use: "verify [KIND]", Short: "Check that all registered steps converge",
		Long: "Check that all registered steps converge: there are no cycles, each field and each external resource has one owner,\n" +
			"and all feedback is bounded. Print the longest chain of each kind, and all problems of\n" +
			"custom steps. The exit code is 1 if there are any.",
		Example: "  peer verify\n  peer verify pod --svg > pod.svg",
		Args:    cobra.MaximumNArgs(1),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return c.Complete.Kinds(cmd, args, begun)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			req := &apiv1.VerifyRequest{}
			if len(args) == 1 {
				req.Kind = args[0]
				if k, ok := c.Keys.Kind(cmd.Context(), args[0]); ok {
					req.Kind = k.Name
				}
			}
			switch {
			case dot:
				req.Drawing = "dot"
			case svg:
				req.Drawing = "svg"
			}
			return runVerify(c, cmd, req)
		},
	}
	cmd.Flags().BoolVar(&dot, "dot", false, "print the kind's lifecycle as a graph for Graphviz")
	cmd.Flags().BoolVar(&svg, "svg", false, "print the kind's lifecycle as a drawing")
	cmd.MarkFlagsMutuallyExclusive("dot", "svg")
	return cmd
}

func runVerify(c *command.Parts, cmd *cobra.Command, req *apiv1.VerifyRequest) error {
	got, err := c.Conn.Peer().Verify(cmd.Context(), req)
	if err != nil {
		return err
	}
	if req.GetDrawing() != "" {
		c.Term.Print(got.GetDrawing())
		return nil
	}
	c.Term.Print(got.GetProof())
	c.Term.View(got.GetView())
	for _, misfit := range got.GetMisfits() {
		c.Term.Print("left out: " + misfit + "\n")
	}
	if n := len(got.GetMisfits()); n > 0 {
		return api.Errorf(api.LoopRefused, "%d custom steps have problems and are not used; see the list", n)
	}
	return nil
}
