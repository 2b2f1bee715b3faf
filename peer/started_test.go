package peer

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
)

// TestABacklogReportsNoStartsUntilItStalls creates containers one at a time, and never finishes the last one.
func TestABacklogReportsNoStartsUntilItStalls(t *testing.T) {
	for _, pods := range []int{5, 20} {
		c := newCluster(t, 1)
		c.run(5 * time.Second)
		n := c.cores[0]
		for i := range pods {
			n.core.Step(c.now, Write{Request: uint64(i + 1), Author: "user:alice", Edits: []Edit{pod(t, fmt.Sprint("p", i), hello)}})
		}

		var backlog []turn.Action
		c.postpone = func(a turn.Action) bool {
			if a.Step.Name == "container" {
				backlog = append(backlog, a)
			}
			return a.Step.Name == "container"
		}
		wantStarted := func(after time.Duration, want int) {
			c.run(after)
			got := 0
			for _, o := range n.core.Objects("Pod") {
				if o.Results["container"].Phase == lifecycle.PhaseStarted {
					got++
				}
			}
			if got != want {
				t.Fatalf("%d of %d pods report a start, want %d", got, pods, want)
			}
		}

		for i := range pods - 1 {
			wantStarted(200*time.Millisecond, 0)
			out, err := backlog[i].Step.Do(t.Context(), n.host, backlog[i].Inputs)
			n.core.Step(c.now, engine.ActionDone{Action: backlog[i].ID, Outputs: out, Err: err})
		}
		wantStarted(1200*time.Millisecond, 1)
	}
}

func TestTheStartOfAPodThatMustNotOverlapIsReportedPromptly(t *testing.T) {
	for onLoss, want := range map[string]lifecycle.Phase{"replace": lifecycle.PhaseNever, "wait": lifecycle.PhaseStarted} {
		c := newCluster(t, 1)
		c.run(5 * time.Second)
		c.postpone = func(a turn.Action) bool { return a.Step.Name == "container" }
		edit := pod(t, "p", hello)
		edit.Fields["spec.onLoss"] = api.Str(onLoss)

		core := c.cores[0].core
		core.Step(c.now, Write{Request: 1, Author: "user:alice", Edits: []Edit{edit}})
		c.run(600 * time.Millisecond)
		if got := core.Objects("Pod")[0].Results["container"].Phase; got != want {
			t.Errorf("onLoss %s: the phase is %d, want %d", onLoss, got, want)
		}
	}
}
