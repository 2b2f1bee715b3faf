package deployment

import (
	"fmt"
	"slices"
	"testing"
)

func TestWhichTemplatesAreProven(t *testing.T) {
	unsteady := func(s *state) { s.Details[3] = podDetails{Revision: 3, Unsteady: true} }
	noProofs := func(s *state) { s.Last.Proofs.Value = nil }
	atRest := func(s *state) { noProofs(s); s.ProvenAtRest = v2 }
	failsLater := func(s *state) { failureRecorded(s); s.Last.Proofs.Value = proofs{v2, v3} }

	for _, tt := range []struct {
		name, pods string
		change     func(*state)
		want       string
	}{
		{"the rollout begins", "v2, v2, v2", unchanged, "[v2]; v3 is a candidate, missing pods get v2"},
		{"its pod is proving", "v2, v2, v2, v3 proving", unchanged, "[v2]; v3 is a candidate, missing pods get v2"},
		{"or unsteady", "v2, v2, v2, v3", unsteady, "[v2]; v3 is a candidate, missing pods get v2"},
		{"it works", "v2, v2, v2, v3", unchanged, "[v2 v3]"},
		{"it has completed", "v3 completed", unchanged, "[v2 v3]"},
		{"a failure ends the proof", "v3, v3, v2", failsLater, "[v2]"},
		{"nothing is proven", "v2 failing", noProofs, "[]"},
		{"the first pods were at rest", "v2 starting", atRest, "[v2]; v3 is a candidate, missing pods get v2"},
		{"a person has chosen the pods", "v2, v2, v2", atPercent(50), "[v2]"},
	} {
		s := rollingOut(tt.pods, tt.change)
		templates := templatesOf(s)
		proven, c := judgeProofs(s, templates, s.Last.Trial, chooseGoal(s, templates, s.Last.Trial))

		var names []string
		for _, template := range proven {
			names = append(names, show(template))
		}
		slices.Sort(names)
		got := fmt.Sprint(names) + when(c.template != "", show(fmt.Sprintf("; %s is a candidate, missing pods get %s", c.template, c.forMissing)))
		if got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
