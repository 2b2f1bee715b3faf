package deployment

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds/internal/workload"
)

// describeResult returns the edits of a decision, or else the turns and its reason to wait.
func describeResult(r result) string {
	var edits []string
	for _, c := range r.Children {
		if c.Delete {
			edits = append(edits, fmt.Sprint("delete ", c.Slot))
		} else {
			edits = append(edits, fmt.Sprintf("%d gets v%d", c.Slot, c.Revision))
		}
	}
	if len(edits) > 0 {
		return strings.Join(edits, ", ")
	}

	text := fmt.Sprint(r.Err)
	if len(r.Status.Turns) > 0 {
		text += fmt.Sprint("; turns ", r.Status.Turns)
	}
	return text
}

// Each row is the next decision, after the pods have followed the one before.
func TestADrainMeetsAFailingRollout(t *testing.T) {
	for _, tt := range []struct {
		pods   string
		change func(*state)
		want   string
	}{
		{"v2, v2, v2", unchanged, "3 gets v3"},
		{"v2, v2, v2, v3 failing", unchanged, "3 of 3 pods serve (0 up to date)"},

		// The drain takes the surge pod from the trial.
		{"v2 drained, v2, v2, v3 failing", unchanged, "3 gets v2"},
		{"v2 drained, v2, v2, v2 starting", unchanged, "1 pod is moving to another machine"},
		{"v2 drained, v2, v2, v2", unchanged, "1 pod is moving to another machine; turns map[0:m1 drained]"},
		{"v2 starting turn, v2, v2, v2", unchanged, "1 pod is moving to another machine; turns map[0:m1 drained]"},

		// Then the trial begins again, with a surge pod of its own.
		{"v2 turn, v2, v2, v2", unchanged, "delete 3"},
		{"v2, v2, v2", unchanged, "3 gets v3"},
		{"v2, v2, v2, v3 crashing", unchanged, "3 of 3 pods serve (0 up to date)"},
		{"v2, v2, v2, v3 crashing", failureRecorded, "delete 3"},
		{"v2, v2, v2", failureRecorded, "revision 3 failed, so the pods are back at revision 2: it crashes"},
	} {
		if got := describeResult(decide(rollingOut(tt.pods, tt.change), now)); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.pods, got, tt.want)
		}
	}
}

func TestARestoreIsConfirmedOnceNoPodIsLeft(t *testing.T) {
	s := rollingOut("v2, v3 leaving")
	s.Restore, s.PodsLeft = workload.Restore{Parts: []string{"r1", "volume/data"}}, true
	if r := halt(s); describeResult(r) != "delete 0, delete 1" || r.Status.HaltedFor != "" {
		t.Errorf("with pods: %s, halted for %q; want both deleted, and no confirmation", describeResult(r), r.Status.HaltedFor)
	}

	s.Slots, s.PodsLeft = nil, false
	if got := halt(s).Status; got.HaltedFor != "r1" || len(got.Proofs.Value) > 0 {
		t.Errorf("without pods: halted for %q with the proofs %v; want r1, and none", got.HaltedFor, got.Proofs.Value)
	}
}

func TestAStartKeepsDigestsAndTrialAndUnlessEditedTheProofs(t *testing.T) {
	for _, tt := range []struct {
		name       string
		newest     int64 // at the start
		pins       []string
		wantProofs int
	}{
		{"unchanged", 3, nil, 1},
		{"another revision", 4, nil, 0},
		{"other values", 3, []string{"config/c@1"}, 0},
	} {
		last := status{
			Newest: 3, Trial: trial{ID: "t", Passed: 2, Deadline: now.Add(time.Minute)}, Ties: map[string][]string{"m1": {"0"}},
			Digests: map[string]map[int64][]string{"app": {3: {"web:1", "", "sha256:a"}}},
		}
		last.Proofs.Value = proofs{"old"}

		got := resumed(keptOverStop(last), tt.newest, tt.pins)
		if got.Trial.Passed != 2 || !got.Trial.Deadline.IsZero() || len(got.Ties) != 1 || len(got.Digests) != 1 {
			t.Errorf("%s: the start finds %+v; want the ties, the digests, and the trial without a deadline", tt.name, got)
		}
		if len(got.Proofs.Value) != tt.wantProofs {
			t.Errorf("%s: the start finds the proofs %v, want %d", tt.name, got.Proofs.Value, tt.wantProofs)
		}
	}
}
