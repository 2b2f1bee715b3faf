package local

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/cluster"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/cmd/peer/internal/volumes"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
)

// drainPatience bounds how long a drain may be blocked or failing while nothing leaves the machine.
const drainPatience = time.Minute

// drainSelf drains this machine before it leaves, and waits for that. Pods part from its directories only after all others have moved.
func drainSelf(c *cobra.Command, peer *client.Client, self *apiv1.MachineInfo) error {
	ctx, name := c.Context(), self.GetName()
	pods, err := podsOn(ctx, peer, name)
	if err != nil {
		return err
	}
	for _, p := range pods {
		if dirs := pod.TiedBy(p.GetFields()); len(dirs) > 0 {
			fmt.Fprintf(c.ErrOrStderr(), "%s will move without its data in %s\n", client.KeyOf(p.GetKey()), text.Visible(strings.Join(dirs, ", ")))
		}
	}

	for _, evict := range []bool{false, true} {
		if err := beginDrain(ctx, peer, self, evict); err != nil {
			return err
		}
		if err := awaitDrain(c, peer, name); err != nil {
			return err
		}
	}
	return checkVolumesMoved(ctx, peer, name)
}

// awaitDrain waits until a machine is drained, and prints the progress.
func awaitDrain(c *cobra.Command, peer *client.Client, name string) error {
	ctx := c.Context()
	pods, err := podsOn(ctx, peer, name)
	if err != nil {
		return err
	}

	key, fewest := cluster.MachinePatch(name).GetKey(), len(pods)
	for moved, said := time.Now(), ""; syncs.After(ctx, 500*time.Millisecond); {
		why, err := peer.Why(ctx, &apiv1.WhyRequest{Key: key})
		if err != nil {
			return err
		}
		switch {
		case why.GetVerdict() == "converged":
			return nil
		case why.GetVerdict() == "progressing":
			moved = time.Now()
		case time.Since(moved) > drainPatience:
			left, err := podsOn(ctx, peer, name)
			if err != nil || len(left) >= fewest {
				return api.Errorf(api.TimedOut, "%s has not left, and stays drained: %s; fix that, or add --now to `peer leave`. "+
					"Pods that have stopped there start again with `peer machine resume %[1]s`",
					name, why.GetSentence())
			}
			moved, fewest = time.Now(), len(left)
		}
		if now := volumes.Progress(ctx, peer, key); now != said && now != "" {
			said = now
			fmt.Fprintln(c.ErrOrStderr(), text.Visible(now))
		}
	}
	return ctx.Err()
}

// beginDrain drains this machine. A member can't, so a manager must have done that.
func beginDrain(ctx context.Context, peer *client.Client, self *apiv1.MachineInfo, evict bool) error {
	if !self.IsMember() {
		edit := cluster.MachinePatch(self.GetName())
		edit.Fields = cluster.DrainFields(evict)
		req := &apiv1.ApplyRequest{Message: "drain before leaving", Edits: []*apiv1.Edit{edit}}
		_, err := peer.Apply(ctx, req)
		return err
	}

	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: "Machine"})
	if err != nil {
		return err
	}
	if slices.ContainsFunc(got.GetObjects(), func(o *apiv1.Object) bool {
		return o.GetKey().GetName() == self.GetName() && api.Fields(o.GetFields()).String(command.TargetField) == api.TargetDrained
	}) {
		return nil
	}
	return api.Errorf(api.Unauthorized, "%s is a member, and can't move its own pods; "+
		"run `peer machine drain %[1]s` on a manager first, or add --now to abandon them", self.GetName())
}

// checkVolumesMoved fails if a drained machine has kept volumes, as it does for pods that write to its directories.
func checkVolumesMoved(ctx context.Context, peer *client.Client, machine string) error {
	homes, err := volumes.HomesOn(ctx, peer, machine)
	if err != nil || len(homes) == 0 {
		return err
	}
	return api.Errorf(api.VolumeUnplaced, "%s has not left, since it still has %s; "+
		"run `peer machine drain %[1]s --evict` on a manager first, or add --now to abandon it", machine, homes[0])
}

func podsOn(ctx context.Context, peer *client.Client, machine string) ([]*apiv1.Object, error) {
	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
	return slices.DeleteFunc(got.GetObjects(), func(o *apiv1.Object) bool {
		return api.Fields(o.GetStatus()).String("status.machine") != machine
	}), err
}
