package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
)

// restartField is a counter. A pod's containers restart when it changes.
const restartField = "lifecycle.restart"

// Restart restarts a pod, or the pods of a deployment one after the other. It stops at a pod that was ready before and
// now fails. It passes the result of each write to applied.
func (s Workloads) Restart(ctx context.Context, key *apiv1.Key, applied func(*apiv1.ApplyResponse)) error {
	_, single := kinds.Catalog().FieldOf(key.GetKind(), restartField)
	if _, rolls := kinds.Catalog().FieldOf(key.GetKind(), deployment.FieldPercent); !single && !rolls {
		return fmt.Errorf("%s is not a pod, and only pods and deployments can be restarted", client.KeyOf(key))
	}
	got, err := s.Peer.Get(ctx, &apiv1.GetRequest{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: key.GetName()})
	pods := got.GetObjects()
	if !single && len(pods) > 0 {
		pods, err = s.pods(ctx, pods[0])
		pods = slices.DeleteFunc(pods, (*apiv1.Object).GetDeleting)
	}
	if len(pods) == 0 {
		return cmp.Or(err, fmt.Errorf("%s has no pods", client.KeyOf(key)))
	}
	for _, p := range pods {
		request := s.patch("restart", p.GetKey(), api.Fields{restartField: api.Int(api.Fields(p.GetFields()).Int(restartField) + 1)})
		request.Edits[0].MustExist = true
		done, err := s.Peer.Apply(ctx, request)
		if !single && isGone(err) {
			continue
		}
		if err != nil {
			return err
		}
		applied(done)
		if !single && p.GetVerdict() == "converged" {
			if err := s.awaitSteady(ctx, p.GetKey()); err != nil && !isGone(err) {
				return err
			}
		}
	}
	return nil
}

// isGone reports whether an error says that a pod no longer exists, as the additional one after a rollout.
func isGone(err error) bool { return client.Is(err, api.NotFound) }

// sayAfter is how long a restarted pod may be in trouble before the cause is printed.
const sayAfter = 20 * poll

// awaitSteady waits until a pod has been ready for a second. It gives up after a minute of trouble.
func (s Workloads) awaitSteady(ctx context.Context, key *apiv1.Key) error {
	for ready, trouble := time.Duration(0), time.Duration(0); ready < time.Second && syncs.After(ctx, poll); {
		switch o, err := s.get(ctx, key); {
		case err != nil:
			return err
		case o.GetVerdict() == "converged":
			ready += poll
		case trouble > time.Minute:
			return fmt.Errorf("%s is not ready again, so no further pod was restarted; see `peer why %[1]s`", client.KeyOf(key))
		case o.GetVerdict() == "progressing":
			ready = 0
		case trouble == sayAfter:
			why, _ := s.Peer.Why(ctx, &apiv1.WhyRequest{Key: key}) // the next round reports a lost peer
			s.Say("waiting until %s is ready again: %s", client.KeyOf(key), why.GetSentence())
			fallthrough
		default:
			ready, trouble = 0, trouble+poll
		}
	}
	return ctx.Err()
}
