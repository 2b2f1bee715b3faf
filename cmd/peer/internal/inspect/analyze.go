package inspect

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
)

// analysis holds the flags of `peer analyze`.
type analysis struct {
	dot, plot, churn bool
	since, output    string
}

// AnalyzeCommand returns `peer analyze`.
func AnalyzeCommand(c *command.Parts) *cobra.Command {
	var a analysis
	cmd := &cobra.Command{
		Use: "analyze [OBJ[@RUN]]", Short: "Show which steps take the most time",
		Long: "Show how long each step of an object's last run waited and worked. Steps marked * form the critical path,\n" +
			"which decides the total time.\n\n" +
			"OBJ@RUN shows an earlier run. RUN is a revision, or a time as in 2006-01-02T15:04:05Z, for the last run before it.\n" +
			"`peer history` lists both.\n\n" +
			"Without an object, show the median and the 99th percentile of each step in the cluster, slowest first, from the\n" +
			"latest results. With --churn, show which loops write the most log entries, and for which objects.\n\n" +
			"--plot prints a chart as SVG, and --dot the graph of the steps for Graphviz.",
		Example: "  peer analyze web\n  peer analyze web@3\n  peer analyze web --plot > web.svg\n" +
			"  peer analyze --since 10m --dot | dot -Tsvg > cluster.svg\n  peer analyze --churn",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 && c.Keys.GivenNamespace() != "":
				return errors.New("without an object, the figures are those of the whole cluster; name one, or leave out -n")
			case len(args) == 0:
				return analyzeCluster(cmd.Context(), c, a)
			case a.churn || a.since != "":
				return errors.New("--churn and --since apply to the whole cluster; leave the object out")
			}
			return analyzeObject(cmd.Context(), c, args, a)
		},
	}
	cmd.Flags().BoolVar(&a.dot, "dot", false, "print the graph of the steps for Graphviz")
	cmd.Flags().BoolVar(&a.plot, "plot", false, "print a chart of the times as SVG")
	cmd.Flags().BoolVar(&a.churn, "churn", false, "show which loops write the most log entries")
	cmd.Flags().StringVar(&a.since, "since", "", "only the last `TIME`, as in 10m, or since a time as in 2006-01-02T15:04:05Z")
	c.Term.TableFlag(cmd, &a.output)
	cmd.MarkFlagsMutuallyExclusive("dot", "plot", "churn")
	return cmd
}

func analyzeObject(ctx context.Context, c *command.Parts, args []string, a analysis) error {
	args = slices.Clone(args)
	last, run := &args[len(args)-1], ""
	*last, run, _ = strings.Cut(*last, "@")
	run, err := c.Clock.RevisionOrTime(run)
	if err != nil {
		return err
	}
	key, err := c.Keys.OneObject(ctx, c.Keys.OrHost(ctx, args))
	if err != nil {
		return err
	}
	got, err := c.Conn.Peer().Status(ctx, &apiv1.StatusRequest{Key: key, At: run})
	if err != nil {
		return err
	}
	draw, shown := c.Term.Style().Analyze, ""
	switch {
	case a.dot:
		draw = text.Dot
	case a.plot:
		draw = text.Plot
	}
	for _, o := range got.GetObjects() {
		shown += draw(o, got.GetFromMs())
	}
	return c.Term.Show(got, a.output, shown)
}

func analyzeCluster(ctx context.Context, c *command.Parts, a analysis) error {
	from, err := c.Clock.Since(a.since)
	if err != nil {
		return err
	}
	got, err := c.Conn.Peer().Analyze(ctx, &apiv1.AnalyzeRequest{SinceMs: from})
	if err != nil {
		return err
	}
	shown := c.Term.Style().Steps
	switch {
	case a.churn:
		shown = c.Term.Style().Churn
	case a.dot:
		shown = text.DotSteps
	case a.plot:
		shown = c.Term.Style().PlotSteps
	}
	return c.Term.Show(got, a.output, shown(got))
}
