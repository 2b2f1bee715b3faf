package metrics

import (
	"context"
	"errors"
	"testing"
	"time"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

func TestProblemsAreFoundAgainAfterAChangeOrAMinute(t *testing.T) {
	up, down := make([]peer.MemberInfo, 1), make([]peer.MemberInfo, 1)
	up[0].Alive = true
	warning := []finding.Finding{{Code: "A", Severity: finding.Warning}, {Code: "B"}}
	reordered := []finding.Finding{warning[1], warning[0]}
	critical := []finding.Finding{{Code: "A", Severity: finding.Critical}, {Code: "B"}}

	var known knownProblems
	now := time.Unix(1e9, 0)
	for _, step := range []struct {
		name          string
		after         time.Duration
		basis         []string
		fails, wanted bool
	}{
		{"the first scrape", 0, basisOf(1, up, warning), false, true},
		{"the same findings in another order", knownFor / 2, basisOf(1, up, reordered), false, false},
		{"a minute after the search", knownFor / 2, basisOf(1, up, warning), false, true},
		{"an entry of the log", 0, basisOf(2, up, warning), false, true},
		{"a silent machine", 0, basisOf(2, down, warning), false, true},
		{"another severity", 0, basisOf(2, down, critical), true, true},
		{"after a failure", 0, basisOf(2, down, critical), false, true},
	} {
		now = now.Add(step.after)
		searched := false
		list, err := known.of(t.Context(), step.basis, now, func(context.Context) ([]finding.Problem, error) {
			searched = true
			if step.fails {
				return nil, errors.New("the core is down")
			}
			return make([]finding.Problem, 1), nil
		})
		if searched != step.wanted || (err != nil) != step.fails || (len(list) == 1) == step.fails {
			t.Errorf("%s: searched %t, got %v, %v", step.name, searched, list, err)
		}
	}
}
