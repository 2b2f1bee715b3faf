package deployment

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/kinds/internal/codec"
)

func TestWhatADeploymentWaitsFor(t *testing.T) {
	migrating := func(s *state) { s.Revisions.AwaitedJob = "job/migrate" }
	noMachine := func(s *state) { s.Machines.Count, s.Machines.Barred = codec.Some(0), true }

	for _, tt := range []struct {
		pods   string
		change func(*state)
		want   string
	}{
		{"v3, v3, v3", unchanged, "<nil>"},
		{"v3, v3 completed, v3", unchanged, "<nil>"},
		{"v3, v2, v2", paused, "<nil>"},
		{"v3, v3 starting, -", unchanged, "1 of 3 pods are ready"},
		{"v3, v2, v2", unchanged, "3 of 3 pods serve (1 up to date)"},
		{"v3, v3, v3 proving", unchanged, "3 of 3 pods serve, and a changed one has yet to pass its probes, open its ports and stay up"},
		{"v3, v3, v3, v3 leaving", unchanged, "1 extra pod is being removed"},
		{"v3 drained, v3 drained, v3, v3", unchanged, "2 pods are moving to other machines, in turn"},
		{"v2, v2, v2", migrating, "the pods keep their revision until job/migrate has succeeded"},
		{"", noMachine, "it has no pods: spec.machines of its namespace, or its spec.access, rules out each machine that suits it"},
	} {
		s := rollingOut(tt.pods, tt.change)
		templates := templatesOf(s)
		if got := fmt.Sprint(outcome(s, conclusions{Templates: templates, Goal: chooseGoal(s, templates, s.Last.Trial)})); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.pods, got, tt.want)
		}
	}
}

func TestTheStatusOfARollout(t *testing.T) {
	s := rollingOut("v3 starting, v2, v2 leaving, v3")
	s.Last.Slots = map[int]slotStatus{0: {Running: 2}}
	status := decide(s, now).Status

	got := fmt.Sprint(status.Ready.Value, " ready, ", status.Updated.Value, " updated, ", status.Slots)
	want := "2 ready, 2 updated, map[0:{web-abcdef-0 false 3 2} 1:{web-abcdef-1 true 3 2} 3:{web-abcdef-3 true 3 3}]"
	if got != want {
		t.Errorf("the status is %s, want %s", got, want)
	}
}

func TestWhichPodsLeaveTheirServicesAhead(t *testing.T) {
	proven := func(s *state) { s.Last.Proofs.Value = proofs{v2, v3} }
	wasNext := func(s *state) { s.Last.Next = []string{"web-abcdef-1"} }
	crashed := func(s *state) { s.Details[0] = podDetails{Revision: 3, Crashed: true} }

	for _, tt := range []struct {
		name, pods string
		change     func(*state)
		want       string
	}{
		{"the next one", "v3 new, v2, v2, v3", unchanged, "[web-abcdef-1]"},
		{"none for a revision's first pod", "v2, v2, v2, v3 new", unchanged, "[]"},
		{"none after a crash", "v3 new, v2, v2, v3", crashed, "[]"},
		{"one that is being updated stays", "v3, v3 starting, v2, v3", wasNext, "[web-abcdef-1]"},
	} {
		if got := fmt.Sprint(decide(rollingOut(tt.pods, proven, tt.change), now).Status.Next); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestTheNumberOfPodsFollowsTheAdvice(t *testing.T) {
	earlier := scaleEvent{From: 2, At: now.Add(-time.Hour), Figure: "earlier"}

	for _, tt := range []struct {
		name     string
		recorded int64
		advice   Advice
		want     string
	}{
		{"no advice", 3, Advice{}, "3, from 2: earlier"},
		{"more", 3, Advice{From: 3, Replicas: 4, Figure: "busy"}, "4, from 3: busy"},
		{"beyond the limit", 3, Advice{From: 3, Replicas: 9, Figure: "busy"}, "5, from 3: busy"},
		{"for another number", 3, Advice{From: 2, Replicas: 4, Figure: "busy"}, "3, from 2: earlier"},
		{"after a partition", 2, Advice{}, "3, from 2: machines that were cut off from this one have added pods"},
		{"after an edit", 7, Advice{}, "3, from 7: spec.scale allows 1 to 5 pods"},
	} {
		s := rollingOut("v3, v3, v3")
		s.Spec[fieldMax], s.Scaling.Replicas, s.Advice = "5", "3", tt.advice
		s.Last.Scale = scaleStatus{Replicas: tt.recorded, Last: earlier}

		next := decideScale(s, now)
		if got := fmt.Sprintf("%d, from %d: %s", next.Replicas, next.Last.From, next.Last.Figure); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
