package inspect

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
)

// statusLines is how many of a pod's last log lines `peer status` shows.
const statusLines = 5

const statusHelp = `Show an app's state, image, URLs and pods. For any object, show its findings, and each of its steps: what it waits
for, since when, and how long it worked. The last output of a pod follows, or the recent requests of a site or
deployment.

For a project, show its problems and apps. Without a name, or with a kind, show one line per object. Of more than 24
objects of several kinds, a terminal gets the apps and the objects in trouble; -o wide and pipes get all.
The exit code reflects the state of the object, or of the worst one (see peer help exit-codes).

The marks of steps are:
  ✓ done      ▶ running              ▷ about to run   · waiting
  ✗ blocked   ↻ failed and retried   ↩ being undone   - not needed

APP-REV is the revision of the app that a pod runs. REV in peer get counts the edits of the pod itself.

A request has failed if it got no answer, or a status from 500 on other than 501. P50 and P99 estimate the time until
the answer began.`

// StatusCommand returns `peer status`.
func StatusCommand(c *command.Parts) *cobra.Command {
	var net, strict, watch bool
	var output string
	cmd := &cobra.Command{
		Use: "status [KIND|OBJ|PROJECT]", Short: "Show the state of an app, a project or other objects",
		Long:              statusHelp,
		Example:           "  peer status web\n  peer status shop -w\n  peer status\n  peer status pods\n  peer status machine/m1 --net",
		Args:              command.ObjectArgs(0, 1),
		ValidArgsFunction: c.Complete.GetArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if project, ok := c.Keys.Project(cmd.Context(), args); ok && !net {
				objects, err := showProject(cmd.Context(), c, project, output, watch)
				return cmp.Or(err, byStates(strict, objects))
			}

			key, err := c.Keys.SomeObjects(cmd.Context(), withStandIn(cmd.Context(), c, args, strict))
			if err != nil {
				return err
			}

			var got *apiv1.StatusResponse
			ask := func(ctx context.Context) (_ frame, err error) {
				req := &apiv1.StatusRequest{Key: key, Net: net, Lines: statusLines, Traffic: true, Apps: key.GetName() != "" && !net}
				got, err = c.Conn.Peer().Status(ctx, req)
				if err != nil {
					return nil, c.Keys.WithSuggestion(ctx, key, err)
				}
				var weak string
				if len(args) == 0 && output == "" {
					weak = weakPoints(ctx, c)
				}
				shown := statusFrame(got, c.Conn.Peer().Arriving(ctx, got.GetObjects()), key.GetName() != "", weak)
				return shown.withURLNote(c.Conn, got), nil
			}
			if err := (liveView{ask: ask, output: output}).show(cmd.Context(), c.Term, watch); err != nil {
				return err
			}

			return byStates(strict, got.GetObjects())
		},
	}
	cmd.Flags().BoolVar(&net, "net", false, "for a machine: show everything that the cluster configured in its network")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "keep the view up to date, until interrupted")
	strictFlag(cmd, &strict)
	c.Term.TableFlag(cmd, &output)
	return cmd
}

// showProject shows the status of a project, and returns its objects.
func showProject(ctx context.Context, c *command.Parts, project, output string, watch bool) (objects []*apiv1.ObjectState, err error) {
	ask := func(ctx context.Context) (frame, error) {
		got, err := projectStatus(ctx, c, &apiv1.StatusRequest{Key: &apiv1.Key{Namespace: project}, Apps: true})
		objects = got.GetObjects()
		return appsFrame(got, project).withURLNote(c.Conn, got), err
	}
	err = liveView{ask: ask, output: output}.show(ctx, c.Term, watch)
	return objects, err
}

// statusFrame shows a status. weak is a line about single points of failure, or empty.
func statusFrame(got *apiv1.StatusResponse, arriving []*apiv1.Image, one bool, weak string) frame {
	return func(t *terminal.Terminal, output string) error {
		if err := printStatus(t, got, output, one); err != nil {
			return err
		}
		for _, i := range arriving {
			t.Say("%s", text.Transfer(i))
		}
		if weak != "" {
			t.Say("%s", weak)
		}
		return nil
	}
}

func printStatus(t *terminal.Terminal, got *apiv1.StatusResponse, output string, one bool) error {
	style := t.Style()
	if !one || output != "" {
		return t.Show(got, output, style.Cluster(got))
	}
	for _, o := range got.GetObjects() {
		t.Print(style.AppStatus(o, cmp.Or(got.GetApps()...)))
	}
	if figures := style.Traffic(got.GetTraffic()); figures != "" {
		t.Print("\n" + figures)
	}
	if lines := got.GetLastLines(); len(lines) > 0 {
		t.Print("\nlast lines:\n  " + strings.Join(lines, "\n  ") + "\n")
	}
	if got.GetNet() != "" {
		t.Print("\n" + strings.TrimSuffix(got.GetNet(), "\n") + "\n")
	}
	if t.Redrawn {
		t.Note(style.AnyView(got.GetView()))
	} else {
		t.Print(style.AnyView(got.GetView()))
	}
	return nil
}

// weakPoints returns a line about the single points of failure, or "" if there are none or the peer can't tell soon.
func weakPoints(ctx context.Context, c *command.Parts) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	got, _ := c.Conn.Peer().PlanLoss(ctx, &apiv1.PlanLossRequest{Brief: true}) // an older peer, or a user who may not read everything
	if len(got.GetLosses()) < 2 || got.GetWeakPoints() == "" {                 // a single machine needs no reminder
		return ""
	}
	return "single points of failure: " + got.GetWeakPoints() + "; see `peer plan --lose any`"
}
