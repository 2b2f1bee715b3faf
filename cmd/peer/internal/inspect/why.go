package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

// question holds the flags of `peer why`.
type question struct {
	output          string
	strict, details bool
}

const whyHelp = `Show the deepest cause that keeps an object from doing its work, the last edit, and what to do. --details adds the
chain of steps, with machines and times, and all findings about the object and its dependencies.
With a project, or without a name, explain the worst problem of the project or the cluster.
The exit code reflects the state of the object, or of the worst one (see peer help exit-codes).

Asking changes nothing, but for a failing site it may send one request to that site's pods. In JSON, findings with one
cause share their causeId.`

// WhyCommand returns `peer why`.
func WhyCommand(c *command.Parts) *cobra.Command {
	var q question
	cmd := &cobra.Command{
		Use: "why [OBJ|PROJECT]", Short: "Explain why something does not work, and what to do",
		Long:              whyHelp,
		Example:           "  peer why\n  peer why web\n  peer why site/shop --details",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.Object,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if project, ok := c.Keys.Project(ctx, args); ok || len(args) == 0 {
				return q.explainWorst(ctx, c, cmp.Or(project, c.Keys.Namespace()))
			}

			key, err := c.Keys.OneObject(ctx, withStandIn(ctx, c, args, q.strict))
			if err != nil {
				return err
			}
			why, err := q.explain(ctx, c, key)
			return cmp.Or(err, byVerdict(why.GetVerdict()), bySeverity(q.strict, why.GetSeverity()))
		},
	}
	cmd.Flags().BoolVar(&q.details, "details", false, "also show the chain of steps and all remarks")
	strictFlag(cmd, &q.strict)
	terminal.OutputFlag(cmd, &q.output)
	return cmd
}

// explain prints the explanation of an object, and returns it.
func (q question) explain(ctx context.Context, c *command.Parts, key *apiv1.Key) (*apiv1.WhyResponse, error) {
	why, err := c.Conn.Peer().Why(ctx, &apiv1.WhyRequest{Key: key})
	switch {
	case err != nil:
		return nil, c.Keys.WithSuggestion(ctx, key, err)
	case q.output != "":
		return why, c.Term.PrintMessage(why, q.output)
	case q.details:
		c.Term.Print(c.Term.Style().Why(why))
	default:
		c.Term.Print(c.Term.Style().ShortWhy(why))
	}
	return why, nil
}

// explainWorst explains the worst problem of a namespace, or with "" of the cluster.
func (q question) explainWorst(ctx context.Context, c *command.Parts, namespace string) error {
	got, err := projectStatus(ctx, c, &apiv1.StatusRequest{Key: &apiv1.Key{Namespace: namespace}, Apps: true})
	if err != nil {
		return err
	}

	if namespace != "" && q.output == "" {
		c.Term.Print(c.Term.Style().Forks(got.GetApps()))
	}

	if q.output == "" {
		defer command.PrintClosedPorts(ctx, c, writtenByPeople(got.GetObjects()))
	}

	troubled := withProblems(namespace, got.GetProblems())
	worst := worstObject(got.GetObjects())
	if len(troubled) > 0 {
		worst = troubled[0]
	}
	if worst == nil {
		well := &apiv1.WhyResponse{Verdict: "converged", Sentence: cmp.Or(namespace, "the cluster") + " has no problems", View: got.GetView()}
		if len(got.GetObjects()) == 0 {
			well.Sentence = cmp.Or(namespace, "the cluster") + " has no objects"
		}
		for _, s := range got.GetObjects() {
			if o := s.GetObject(); o.GetPhase() == site.PhaseMaintenance {
				well.Sentence += fmt.Sprintf("; %s is in maintenance", client.KeyOf(o.GetKey()))
			}
		}
		return c.Term.Show(well, q.output, well.GetSentence()+"\n")
	}

	if _, err := q.explain(ctx, c, worst); err != nil {
		return err
	}
	if len(troubled) > 1 && q.output == "" {
		c.Term.Say("this is the worst of %d problems; `peer apps` lists them", len(troubled))
	}
	return byStates(q.strict, got.GetObjects())
}

// writtenByPeople returns the objects that have no parent.
func writtenByPeople(states []*apiv1.ObjectState) (objects []*apiv1.Object) {
	for _, s := range states {
		if client.ParentID(s.GetObject()) == "" {
			objects = append(objects, s.GetObject())
		}
	}
	return objects
}

// withProblems returns an object for each problem that needs a person, the worst first.
func withProblems(namespace string, problems []*apiv1.Problem) (keys []*apiv1.Key) {
	for _, p := range problems {
		if key := affectedIn(namespace, p); key != nil && !p.GetSilenced() && !p.GetIntended() {
			keys = append(keys, key)
		}
	}
	return keys
}

// worstObject returns the object with the worst verdict, or else with the worst finding above a notice. It may be nil.
func worstObject(objects []*apiv1.ObjectState) *apiv1.Key {
	for _, e := range verdictExits {
		if i := slices.IndexFunc(objects, func(o *apiv1.ObjectState) bool { return o.GetObject().GetVerdict() == e.verdict }); i >= 0 {
			return objects[i].GetObject().GetKey()
		}
	}
	for _, severity := range []finding.Severity{finding.Critical, finding.Warning} {
		if i := slices.IndexFunc(objects, func(o *apiv1.ObjectState) bool { return o.GetSeverity() == severity.String() }); i >= 0 {
			return objects[i].GetObject().GetKey()
		}
	}
	return nil
}

// withStandIn lets another object answer for a name. A strict check takes only the deployment that runs the named service.
func withStandIn(ctx context.Context, c *command.Parts, args []string, strict bool) []string {
	if strict {
		return c.Keys.OrHost(ctx, args)
	}
	return c.Keys.OrNamesake(ctx, args)
}
