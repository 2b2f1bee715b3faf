package workloads

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
)

const rollHelp = "Set how many of a deployment's pods run its newest revision, in percent. The others run the revision that was last\n" +
	"rolled out to all pods. The percentage lasts until the next change of the pods' spec. `pause` keeps each pod at the\n" +
	"revision that it runs, also through such changes; `abort` is 0%. Pods change in place, within the deployment's surge\n" +
	"and unavailable. `retry` tries a revision again that has failed.\n\n" +
	"Pods that are added during a pause get the previous revision, unless they have volumes or the previous rollout was\n" +
	"unfinished too."

// RollCommand returns `peer roll`.
func RollCommand(c *command.Parts) *cobra.Command {
	cmd := &cobra.Command{
		Use: "roll OBJ PERCENT|pause|abort|retry", Short: "Set how many of a deployment's pods run its newest revision",
		Long:              rollHelp,
		Example:           "  peer roll web 10%\n  peer roll web 100%\n  peer roll web abort",
		Args:              command.ExactArgs(2, "a deployment and a percentage"),
		ValidArgsFunction: c.Complete.RollArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := rollKey(cmd.Context(), c.Keys, args[0])
			if err != nil {
				return err
			}
			edit, note, err := rollEdit(args[1])
			if err != nil {
				return err
			}
			if args[1] == "abort" {
				if err := canAbort(c, cmd, key); err != nil {
					return err
				}
			}
			edit.Key, edit.Kind, edit.MustExist = key, apiv1.EditKind_EDIT_KIND_PATCH, true
			if err := c.Change(cmd.Context(), note, edit); err != nil || c.DryRun() {
				return err
			}

			o, err := c.Conn.GetOne(cmd.Context(), key)
			if err != nil {
				return err
			}
			if args[1] == "pause" {
				sayPaused(c.Term, key, o)
			}
			sayNone(c.Term, key, o)
			sayTraffic(cmd.Context(), c, key)
			return nil
		},
	}
	c.AddDryRunFlag(cmd)
	return cmd
}

// sayTraffic shows how the recent requests to each revision have ended. The change is made, so a failure here is only a hint.
func sayTraffic(ctx context.Context, c *command.Parts, key *apiv1.Key) {
	got, err := c.Conn.Peer().Status(ctx, &apiv1.StatusRequest{Key: key, Traffic: true})
	if err != nil {
		c.Term.Say("The figures of its requests can't be read: %v", client.AsError(err))
		return
	}
	if len(got.GetTraffic().GetFigures()) > 0 {
		c.Term.Say("%s`peer status %s` shows these figures again.", c.Term.Style().Traffic(got.GetTraffic()), client.KeyOf(key))
	}
}

// sayPaused explains the pause, and names the command that resumes the rollout at its percentage.
func sayPaused(t *terminal.Terminal, key *apiv1.Key, o *apiv1.Object) {
	percent := kinds.Catalog().Effective(key.GetKind(), o.GetFields()).Int(deployment.FieldPercent)
	t.Say("The rollout is paused: each pod keeps the revision that it runs. Resume it with `peer roll %s %d%%`.", client.KeyOf(key), percent)
}

// sayNone prints a hint if the deployment's percentage is too small for a single pod.
func sayNone(t *terminal.Terminal, key *apiv1.Key, o *apiv1.Object) {
	f := kinds.Catalog().Effective(key.GetKind(), o.GetFields())
	replicas, percent, rounding := f.Int("spec.replicas"), f.Int(deployment.FieldPercent), f.String("spec.rounding")
	if n, ok := o.GetStatus()["status.replicas"]; ok && (f.Has("spec.scaling") || f.Has("spec.scale.max") || f.Bool("spec.perMachine")) {
		replicas = api.Fields{"": n}.Int("")
	}
	if replicas == 0 || percent == 0 || deployment.Share(replicas, percent, rounding) > 0 {
		return
	}
	for percent++; deployment.Share(replicas, percent, rounding) == 0; {
		percent++
	}
	t.Say("That is none of the %d pods. The lowest percentage for one pod is %d%%.", replicas, percent)
}

// rollKey parses the name of a deployment. Unlike elsewhere, a bare name is a deployment and not a pod.
func rollKey(ctx context.Context, r *command.Resolver, s string) (*apiv1.Key, error) {
	if !strings.Contains(s, "/") {
		return r.OfKind(ctx, "Deployment", s)
	}
	key, err := r.OneObject(ctx, []string{s})
	if err != nil {
		return nil, err
	}
	if _, ok := kinds.Catalog().FieldOf(key.GetKind(), deployment.FieldPercent); !ok {
		return nil, api.Errorf(api.Invalid, "%s is not a Deployment, and only those can be rolled", s)
	}
	return key, nil
}

// rollEdit returns the edit for an argument of `peer roll`, and its note.
func rollEdit(how string) (edit *apiv1.Edit, note string, err error) {
	const percent, paused = deployment.FieldPercent, deployment.FieldPaused
	switch how {
	case "pause":
		return &apiv1.Edit{Fields: api.Fields{paused: "true"}}, "pause the roll", nil
	case "retry":
		return &apiv1.Edit{Fields: api.Fields{deployment.FieldRetry: api.Int(time.Now().Unix())}}, "retry the roll", nil
	case "abort":
		return &apiv1.Edit{Fields: api.Fields{percent: "0"}, Unset: []string{paused}}, "abort the roll", nil
	}
	n, err := strconv.Atoi(strings.TrimSuffix(how, "%"))
	if err != nil || n < 0 || n > 100 {
		return nil, "", api.Errorf(api.Invalid, "%q is not a percentage; write 0%% to 100%%, pause or abort", how)
	}
	return &apiv1.Edit{Fields: api.Fields{percent: api.Int(n)}, Unset: []string{paused}}, fmt.Sprintf("roll to %d%%", n), nil
}

// canAbort fails if the deployment has no previous revision.
func canAbort(c *command.Parts, cmd *cobra.Command, key *apiv1.Key) error {
	o, err := c.Conn.GetOne(cmd.Context(), key)
	if err != nil || api.Fields(o.GetStatus()).Has("status.previous") {
		return err
	}
	return api.Errorf(api.Invalid, "%s has no previous revision; see `peer history %s`", client.KeyOf(key), client.KeyOf(key))
}
