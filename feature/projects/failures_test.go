package projects

import (
	"maps"
	"testing"

	"starling.dev/starling/api"
)

func TestFailedRevisionsAreRememberedUnlessTheyRecover(t *testing.T) {
	got := Failures{}
	for _, status := range []api.Fields{
		{"status.newest": "1", "status.trial.deadline": `"soon"`},
		{"status.newest": "1"},
		{"status.newest": "2", "status.trial.rejected": "2", "status.trial.failure": `"it crashes"`},
		{"status.newest": "3", "status.trial.rejected": "2", "status.trial.deadline": `"soon"`},
		{"status.newest": "4", "status.trial.rejected": "3"},
		{"status.newest": "4", "status.trial.rejected": "3", "status.trial.proven": "true", "status.trial.failure": `"a bad config"`},
	} {
		got.update(status)
	}
	if want := (Failures{"2": "it crashes", "3": "a pod did not become ready"}); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
