package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/lifecycle/finding"
)

const appsHelp = `List the problems, and then each app by project: its ready pods, state, image and URL. An app is a deployment, a job
or a single pod. The exit code is 0 whatever their states; that of peer status reflects them.

  ready, asleep         it works; a sleeping app wakes at the next connection
  starting, updating    its pods are on their way
  degraded              some pods are ready, and others fail or are blocked
  failing, blocked      no pod is ready: they are retried, or they wait for something that is missing
  not serving           its pods are ready, but clients get no answer
  rolled back           its newest revision has failed, so the one before runs
  paused                edits don't reach its pods
  stopping, stopped     it was stopped, or has 0 replicas
  completed             its pods have ended with 0, and are not started again
  scheduled, running,   the other states of a job
  failed

A single pod can also show how it has ended, or that its machine is silent. "with warning" may follow a state.
URLs come from sites, pools and host ports. A port that is not known to speak HTTP is shown as ADDRESS:PORT; name it
http or https to get a link. A terminal shows the first URL and image; -o wide and pipes get all.
For each fork, a line below the table gives its source, its allowed destinations and its expiry.`

// AppsCommand returns `peer apps`.
func AppsCommand(c *command.Parts) *cobra.Command {
	var watch bool
	var output string
	cmd := &cobra.Command{
		Use: "apps [PROJECT]", Short: "List the apps with their state and URL", Long: appsHelp,
		Example: "  peer apps\n  peer apps shop -w\n  peer apps -o json",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			project, err := c.Keys.OnlyProject(cmd.Context(), args)
			if err != nil {
				return err
			}

			ask := func(ctx context.Context) (frame, error) {
				got, err := projectStatus(ctx, c, &apiv1.StatusRequest{Key: &apiv1.Key{Namespace: project}, Apps: true, OmitObjects: true})
				if err == nil && len(got.GetApps()) == 0 && len(args) > 0 && !watch {
					err = api.Errorf(api.NotFound, "there is no project %s with apps; `peer apps -A` lists all", project)
				}
				return appsFrame(got, project).withURLNote(c.Conn, got), err
			}
			return liveView{ask: ask, output: output}.show(cmd.Context(), c.Term, watch)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep the view up to date, until interrupted")
	c.Term.TableFlag(cmd, &output)
	return cmd
}

// projectStatus asks for the status of one namespace, or of all. It leaves out the problems of machines that don't affect it.
func projectStatus(ctx context.Context, c *command.Parts, req *apiv1.StatusRequest) (*apiv1.StatusResponse, error) {
	got, err := c.Conn.Peer().Status(ctx, req)
	if err != nil {
		return nil, err
	}

	got.Problems = withoutFirstStarts(got)
	if req.GetOmitObjects() {
		got.Objects = nil
	}
	if namespace := req.GetKey().GetNamespace(); namespace != "" {
		got.Problems = slices.DeleteFunc(got.Problems, func(p *apiv1.Problem) bool { return affectedIn(namespace, p) == nil })
	}
	return got, nil
}

// firstStart is how long a new app may be starting before it is a problem that its sites and services have no pods.
const firstStart = 2 * time.Minute

// withoutFirstStarts returns the problems of an answer, except those whose only cause is that a new app is starting.
func withoutFirstStarts(got *apiv1.StatusResponse) []*apiv1.Problem {
	expected := map[string]bool{} // by the ID of the cause
	for _, app := range got.GetApps() {
		o := app.GetObject()
		isNew := got.GetView().GetTimeMs()-o.GetCreatedMs() < firstStart.Milliseconds()
		expected[client.KeyOf(o.GetKey()).String()+":"+finding.HeldUp] = isNew && app.GetState() == "starting"
	}
	return slices.DeleteFunc(got.GetProblems(), func(p *apiv1.Problem) bool { return expected[p.GetFinding().GetCauseId()] })
}

// affectedIn returns the first object of a namespace, or with "" of any, that has a problem or one of its effects. It may be nil.
func affectedIn(namespace string, problem *apiv1.Problem) *apiv1.Key {
	for _, p := range append([]*apiv1.Problem{problem}, problem.GetEffects()...) {
		if key := p.GetFinding().GetObject(); key.GetName() != "" && (namespace == "" || key.GetNamespace() == namespace) {
			return key
		}
	}
	return nil
}

func appsFrame(got *apiv1.StatusResponse, project string) frame {
	return func(t *terminal.Terminal, output string) error {
		if err := t.Show(got, output, t.Style().Apps(got)); err != nil {
			return err
		}

		switch {
		case len(got.GetApps()) > 0 || output != "":
		case project != "":
			t.Say("there are no apps in %s", project)
		default:
			t.Say("there are no apps; `peer deploy` runs the Compose file or Dockerfile of a directory")
		}
		return nil
	}
}

// withURLNote adds how to open the URLs of an answer, if they are those of a lab.
func (f frame) withURLNote(conn *command.Connection, got *apiv1.StatusResponse) frame {
	hasURL := slices.ContainsFunc(got.GetApps(), func(app *apiv1.Summary) bool { return len(app.GetUrls()) > 0 })
	return func(t *terminal.Terminal, output string) error {
		err := f(t, output)
		if note := conn.URLNote(); err == nil && note != "" && hasURL && output == "" {
			t.Say("%s", note)
		}
		return err
	}
}
