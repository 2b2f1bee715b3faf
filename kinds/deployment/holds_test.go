package deployment

import "testing"

func TestWhichPodsKeepTheirTemplates(t *testing.T) {
	migrating := func(s *state) { s.Revisions.AwaitedJob = "job/migrate" }

	for _, tt := range []struct {
		name, pods string
		change     func(*state)
		want       string
	}{
		{"none", "v2, v2, v2", unchanged, "[v3 v3 v3]"},
		{"one in doubt", "v2, v2 doubted, v2", unchanged, "[v3 v2 v3]"},
		{"those that could run before a job", "v2, v2 skipping, -", migrating, "[v2 v3 v3]"},
		{"a missing pod in a pause", "v3, v2, -", paused, "[v2 v2 v2]"},
		{"unless the rollout has reached all others", "v3, v3, -", paused, "[v3 v3 v3]"},
		{"or the previous revision has not", "v1, v2, -", paused, "[v3 v3 v3]"},
	} {
		s := rollingOut(tt.pods, tt.change)
		templates := templatesOf(s)
		if got := show(holdBack(s, templates, goal{Templates: templates.byPercentage(s)})); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestADisplacedPodGetsBackTheRevisionThatItRuns(t *testing.T) {
	for _, tt := range []struct {
		name, pods string
		running    int64
		want       string
	}{
		{"the previous one", "v3 failing drained", 2, "v2"},
		{"an older one", "v3 failing drained", 1, "v1"},
		{"it may still start the newest", "v3 starting drained", 2, ""},
		{"it is not displaced", "v3 failing", 2, ""},
		{"another pod lacks room", "v3 failing drained, v2 unplaced drained turn", 2, ""},
	} {
		s := rollingOut(tt.pods)
		s.Last.Slots = map[int]slotStatus{0: {Running: tt.running}}
		if got := show(withFallbacks(s, templatesOf(s))[0].Fallback); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestDataMeetsNoRevisionBeforeThePreviousOne(t *testing.T) {
	s := rollingOut("v3", withVolume)
	if got := templatesOf(s).addEarlier(s, 1); got != "" {
		t.Errorf("a pod with a volume may go back to %s, want none", show(got))
	}
}
