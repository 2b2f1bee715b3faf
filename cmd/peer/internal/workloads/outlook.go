package workloads

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds"
)

// checkAttainable returns an error if no object of its kind and spec ever meets a condition. Another target is no reason, since a switch
// may be on its way from another machine.
func checkAttainable(state *apiv1.ObjectState, condition string) error {
	if state.GetGone() {
		return nil
	}
	key := client.KeyOf(state.GetObject().GetKey())
	kind := kinds.Catalog().Table(key.Kind)
	isCondition := func(st *apiv1.StepStatus) bool { return st.GetStep() == condition }

	switch condition {
	case api.TargetStopped, api.TargetDrained:
		if slices.ContainsFunc(state.GetSteps(), (*apiv1.StepStatus).GetTarget) && !slices.ContainsFunc(state.GetSteps(), isCondition) {
			return fmt.Errorf("%s is never %s, since its kind has no such target; `peer status %[1]s` shows its steps", key, condition)
		}
	case "completed":
		if api.Fields(state.GetObject().GetFields()).String("spec.restart") == "always" {
			return fmt.Errorf("%s never completes, since it has restart: always; wait for it with --for ready", key)
		}
		if !kind.IsWorkload() {
			return fmt.Errorf("%s never completes, since only jobs, deployments and pods do; wait for it with --for ready", key)
		}
	}
	return nil
}

// tellEvery is the time between two questions about the cause of a wait.
const tellEvery = 5 * time.Second

// tellCauses says what holds an object up, whenever that changes, until the returned function is called.
func tellCauses(ctx context.Context, c *command.Parts, key *apiv1.Key, condition string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var telling sync.WaitGroup
	telling.Go(func() {
		var told holdUp
		for syncs.After(ctx, tellEvery) {
			got, err := c.Conn.Peer().Get(ctx, &apiv1.GetRequest{Kind: key.GetKind(), Namespace: key.GetNamespace(), Name: key.GetName()})
			if err != nil || len(got.GetObjects()) == 0 {
				continue // the watch reports both
			}

			o := got.GetObjects()[0]
			now := holdUp{o.GetVerdict(), o.GetPhase()}
			if now != told && tellCause(ctx, c, key, condition) {
				told = now
			}
		}
	})

	return func() {
		cancel()
		telling.Wait()
	}
}

// holdUp is the part of an object's state after whose change the cause is asked for again. `why` has all machines run their checks.
type holdUp struct{ verdict, phase string }

func tellCause(ctx context.Context, c *command.Parts, key *apiv1.Key, condition string) (told bool) {
	why, err := c.Conn.Peer().Why(ctx, &apiv1.WhyRequest{Key: key})
	if err != nil {
		return false
	}
	cause, _, _ := strings.Cut(why.GetSentence(), "\n")
	c.Term.Say("waiting until %s is %s: %s", client.KeyOf(key), condition, cause)
	return true
}
