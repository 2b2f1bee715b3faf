package pod

import (
	"fmt"
	"testing"

	"starling.dev/starling/kinds/internal/digests"
)

func TestAContainerKeepsItsDigestUntilItIsEdited(t *testing.T) {
	tag, restarted := resolution{image: "web:1"}, resolution{image: "web:1", restart: 1}
	lock := digests.Lock("", 2, "sha256:locked")
	for name, tt := range map[string]struct {
		state imageState
		want  string
	}{
		"unchanged":                       {imageState{Wanted: tag, Last: tag}, "last"},
		"new":                             {imageState{Wanted: tag}, ""},
		"another tag":                     {imageState{Wanted: resolution{image: "web:2"}, Last: tag}, ""},
		"restarted":                       {imageState{Wanted: restarted, Last: tag}, "last"},
		"rolled back":                     {imageState{Wanted: tag, Last: tag, Restored: "restored"}, "restored"},
		"locked":                          {imageState{Wanted: resolution{"web:1", 0, lock}, Last: tag}, "sha256:locked"},
		"locked, restarted":               {imageState{Wanted: resolution{"web:1", 1, lock}, Last: resolution{"web:1", 0, lock}}, "last"},
		"restarted before its first pull": {imageState{Wanted: resolution{"web:1", 1, lock}}, "sha256:locked"},
	} {
		tt.state.LastDigest = "last"
		if got := tt.state.knownDigest(); got != tt.want {
			t.Errorf("%s: the digest is %q, want %q", name, got, tt.want)
		}
	}
}

func TestTheRegistryIsAskedOnlyToResolveATagAgain(t *testing.T) {
	tag := resolution{image: "web:1"}
	for name, tt := range map[string]struct {
		wanted, last resolution
		keep         string
		want         pullPlan
	}{
		"new":               {tag, resolution{}, "", pullPlan{Ref: "web:1"}},
		"new, with refresh": {resolution{image: "web:1", refresh: "a"}, resolution{}, "", pullPlan{Ref: "web:1", AskRegistry: true}},
		"resolved again":    {tag, tag, "", pullPlan{Ref: "web:1", AskRegistry: true}},
		"the last digest":   {tag, tag, "last", pullPlan{Ref: "web:1@last", Stale: "no answer"}},
		"another digest":    {tag, tag, "other", pullPlan{Ref: "web:1@other"}},
		"digest in spec":    {resolution{image: "web@own"}, tag, "other", pullPlan{Ref: "web@own"}},
	} {
		s := imageState{Wanted: tt.wanted, Last: tt.last, LastDigest: "last", LastStale: "no answer"}
		if got := s.planPull(tt.keep); got != tt.want {
			t.Errorf("%s: the plan is %+v, want %+v", name, got, tt.want)
		}
	}
}

func TestTheHistoryOfDigestsBeginsWithTheFirstChange(t *testing.T) {
	tag := resolution{image: "web:1"}
	for name, tt := range map[string]struct {
		wanted, last resolution
		got, want    string
	}{
		"new":       {tag, resolution{}, "a", "map[]"},
		"unchanged": {tag, tag, "a", "map[]"},
		"changed":   {resolution{image: "web:2"}, tag, "b", "map[app:map[0:[web:1  a] 3:[web:2  b]]]"},
		"locked":    {resolution{image: "web:2", refresh: digests.Lock("", 3, "sha256:b")}, tag, "sha256:b", "map[]"},
	} {
		states := []imageState{{Container: "app", Wanted: tt.wanted, Last: tt.last, LastDigest: "a"}}
		if got := fmt.Sprint(recordDigests(nil, 3, nil, states, map[string]string{"app": tt.got})); got != tt.want {
			t.Errorf("%s: the history is %s, want %s", name, got, tt.want)
		}
	}
}
