package deployment

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
)

func TestTheGoalOfTheReplicas(t *testing.T) {
	justFailed := func(s *state) { s.Last.Trial.Failure = "it crashes" }
	onlyRevision := func(s *state) { s.Percent, s.Revisions.Previous = 0, 0 }

	for _, tt := range []struct {
		name   string
		change func(*state)
		want   string
	}{
		{"a rollout", unchanged, "[v3 v3 v3]"},
		{"a percentage", atPercent(34), "[v3 v2 v2]"},
		{"there is no previous revision", onlyRevision, "[v3 v3 v3]"},
		{"the failure is not recorded yet", justFailed, "[v3 v3 v3]"},
		{"it is", failureRecorded, "[v2 v2 v2]"},
	} {
		s := rollingOut("v2, v2, v2", tt.change)
		if got := show(chooseGoal(s, templatesOf(s), s.Last.Trial).Templates); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestConfigsGoBackAndSecretsDoNot(t *testing.T) {
	s := rollingOut("v3")
	s.Revisions.Pins = codec.Some([]string{"config/c:a@2", "secret/s:b@2"})
	templates := templatesOf(s)

	back, message := wayBack(s, templates, trial{ValuesOnly: true, PassedPins: []string{"config/c:a@1"}})
	got, want := fields.PodSpecParent(templates.get(back).Spec).Pins(), []string{"config/c:a@1", "secret/s:b@2"}
	if !slices.Equal(got, want) || !strings.HasSuffix(message, "revision 3 with the earlier values of config/c") {
		t.Errorf("the pods get %q, want %q; the message is %q", got, want, message)
	}
}

func TestTheMountedFilesOfAProjectGoBackLikeConfigs(t *testing.T) {
	s := rollingOut("v3")
	s.Revisions.Pins = codec.Some([]string{"secret/a:b@2", "secret/compose-conf:files@2"})
	templates := templatesOf(s)

	passed := configPins([]string{"secret/a:b@1", "secret/compose-conf:files@1"})
	back, _ := wayBack(s, templates, trial{ValuesOnly: true, PassedPins: passed})
	got, want := fields.PodSpecParent(templates.get(back).Spec).Pins(), []string{"secret/a:b@2", "secret/compose-conf:files@1"}
	if !slices.Equal(got, want) {
		t.Errorf("the pods get %q, want %q", got, want)
	}
}
