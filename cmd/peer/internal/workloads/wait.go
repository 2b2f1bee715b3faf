package workloads

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/exit"
)

// WaitCommand returns `peer wait`.
func WaitCommand(c *command.Parts) *cobra.Command {
	var condition string
	timeout := time.Minute
	cmd := &cobra.Command{
		Use: "wait OBJ|PROJECT...", Short: "Wait until objects reach a state",
		Long: "Wait until objects are converged, deleted, or at a target (ready, running, stopped, drained), or until a step of\n" +
			"their lifecycle is done. With completed, wait until all containers of a pod have exited successfully. Write\n" +
			"the kind of an object that does not exist yet, as in deployment/web. If the object can't get there, as after a\n" +
			"permanent failure, return an error at once. After five seconds, say what it waits for. On a timeout, print the\n" +
			"reason and exit with code 124.\n\n" +
			"A project is ready when its apps are, and its jobs that run once have succeeded.",
		Example:           "  peer wait shop\n  peer wait web --for ready --timeout 2m\n  peer wait migration --for completed --timeout 10m",
		Args:              command.ObjectArgs(1, -1),
		ValidArgsFunction: c.Complete.Objects,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			for _, a := range c.Keys.WithKind(ctx, args) {
				goals, err := goalsOf(cmd.Context(), c, a, ownCondition(condition))
				if err != nil {
					return err
				}
				for _, g := range goals {
					if err := waitFor(ctx, c, g.key, g.condition); err != nil {
						return waited(cmd.Context(), ctx, c, g.key, g.condition, timeout, err)
					}
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&condition, "for", "ready", "converged, completed, deleted, a target, or a step")
	cmd.Flags().Var(command.Duration{To: &timeout}, "timeout", "how long to wait at most")
	return cmd
}

// goalsOf returns what to wait for, for one argument.
func goalsOf(ctx context.Context, c *command.Parts, name, condition string) ([]goal, error) {
	args, asProject, asObject := []string{name}, c.Keys.Project, c.Keys.OneObject
	_, lacksKind := c.Keys.WithoutKind(ctx, args)
	if lacksKind && condition == "deleted" {
		asProject, asObject = c.Keys.PastProject, c.Keys.PastObject
	}

	_, isProject := c.Keys.NamedProject(ctx, args)
	if project, ok := asProject(ctx, args); ok && (lacksKind || isProject) { // namespace/NAME is an object, which may come or have gone
		c.Term.Say("waiting for the apps of the project %s", project)
		return projectGoals(ctx, c, project, condition)
	}
	key, err := asObject(ctx, c.Keys.OrHost(ctx, args))
	return []goal{{key, condition}}, err
}

// waitFor watches an object until the condition holds.
func waitFor(ctx context.Context, c *command.Parts, key *apiv1.Key, condition string) error {
	states, err := c.Conn.Peer().Watch(ctx, &apiv1.WatchRequest{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: key.GetName()})
	if err != nil {
		return err
	}
	defer states.Close()

	defer tellCauses(ctx, c, key, condition)()
	for existed := false; states.Receive(); {
		state := states.Msg()
		met, err := client.Holds(state, condition)
		switch {
		case met && state.GetGone() && !existed:
			noteNeverExisted(ctx, c, client.KeyOf(key))
			return nil
		case err != nil || met:
			return err
		case state.GetGone() && existed:
			return fmt.Errorf("%s was deleted in the meantime", client.KeyOf(key))
		case state.GetGone():
			sayMissing(ctx, c, client.KeyOf(key))
		}
		if err := checkAttainable(state, condition); err != nil {
			return err
		}
		existed = existed || !state.GetGone()
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < deadlineSlack {
		<-ctx.Done() // the peer also knows the deadline, and was first
		return ctx.Err()
	}
	if err := states.Err(); err != nil {
		return err
	}
	return errors.New("the peer stopped; run the command again")
}

// sayMissing tells that an object which is waited for does not exist, since its name may be mistyped.
func sayMissing(ctx context.Context, c *command.Parts, key api.Key) {
	if hint := c.Keys.DidYouMean(ctx, key); hint != "" {
		c.Term.Say("%s does not exist yet%s Waiting for it to be created", c.Keys.Shown(key), hint)
	} else {
		c.Term.Say("%s does not exist; waiting for it to be created. `peer get` lists the existing objects", c.Keys.Shown(key))
	}

	if c.Keys.Shown(key) != key.String() {
		c.Term.Say("note: this waits for %s; write the kind of any other object, and deploy a project first", key)
	}
}

// noteNeverExisted warns if an object counts as deleted only because it never existed.
func noteNeverExisted(ctx context.Context, c *command.Parts, key api.Key) {
	if !c.Keys.NeverExisted(ctx, client.KeyTo(key)) {
		return
	}
	c.Term.Say("note: %s does not exist and has no history%s", c.Keys.Shown(key), c.Keys.DidYouMean(ctx, key))
}

// deadlineSlack is how much earlier than this program the peer may see the deadline pass.
const deadlineSlack = 250 * time.Millisecond

// waited adds an explanation and an exit code if err is due to the timeout.
func waited(parent, ctx context.Context, c *command.Parts, key *apiv1.Key, condition string, timeout time.Duration, err error) error {
	if ctx.Err() == nil || parent.Err() != nil {
		return err
	}
	late := &exit.Status{
		Code: exit.TimedOut, Err: fmt.Errorf("%s is not %s after %s", c.Keys.Shown(client.KeyOf(key)), condition, api.FormatDuration(timeout)),
	}
	ask, cancel := context.WithTimeout(parent, 5*time.Second)
	defer cancel()
	why, err := c.Conn.Peer().Why(ask, &apiv1.WhyRequest{Key: key})
	if err != nil {
		late.Err = fmt.Errorf("%w: %w", late.Err, client.AsError(err))
		return late
	}
	c.Term.Note(c.Term.Style().ShortWhy(why))
	return late
}
