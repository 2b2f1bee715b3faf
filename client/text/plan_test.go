package text

import (
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestDiffOfAFileShowsTheChangedLines(t *testing.T) {
	got := Style{}.Diff([]*apiv1.FieldDiff{{Path: "spec.files.a", Old: `"a\nb\nc\n"`, New: `"a\nx\ny\nc\n"`}})
	const want = `~ spec.files.a, from line 2:
  - "b"
  + "x"
  + "y"
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestOnlyAPipeNamesTheMachineThatManagesPods(t *testing.T) {
	plan := &apiv1.ObjectPlan{Key: &apiv1.Key{Kind: "Deployment"}, Steps: []*apiv1.PlanStep{{Step: "pods", Action: "rerun", Machine: "m1"}}}
	for width, want := range map[int]bool{0: true, 80: false} {
		if got := (Style{Width: width}).planSteps(plan); strings.Contains(got, "on m1") != want {
			t.Errorf("at width %d: %s", width, got)
		}
	}
}
