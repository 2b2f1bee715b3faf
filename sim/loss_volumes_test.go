package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/loss"
	"starling.dev/starling/feature/diagnose/rules/deadlines"
	"starling.dev/starling/kinds/volume"
)

// withoutHome returns the statement about a scenario's volume if its home is lost.
func (s scenario) withoutHome(facts loss.Facts) loss.Statement {
	v := volumeOn(s.machines[0])
	all := loss.Predict(s.machines[0].core, []string{v.Home()}, facts).Statements
	return all[slices.IndexFunc(all, func(st loss.Statement) bool { return st.Object == v.Key })]
}

func TestLossPlanOffersNoEmptyCopy(t *testing.T) {
	s := newScenario(t, 3, waiting+appWith(mounting))
	v := volumeOn(s.machines[0])
	spare := volume.Copies(v)[0]
	facts := loss.Facts{Copies: map[api.Key]map[string]time.Time{v.Key: {spare: time.Unix(1, 0)}}}
	if got := s.withoutHome(facts); got.Heir != spare {
		t.Errorf("got %+v, want the copy on %s", got, spare)
	}

	facts.Empty = map[api.Key][]string{v.Key: {spare}}
	if got := s.withoutHome(facts); got.Heir != "" || !strings.Contains(got.Why, "no remaining machine has a copy") {
		t.Errorf("got %+v, want no copy", got)
	}
}

func TestLossPlanNamesTheWaitForADeadPeer(t *testing.T) {
	got := newScenario(t, 3, failing+appWith(mounting)).withoutHome(loss.Facts{})
	if got.Fate != loss.Back || got.Why != "up to 5m later if only the peer dies" {
		t.Errorf("got %+v, want it back, with the wait", got)
	}
}

func TestWhyNamesDataThatWasSetAsideOnAnotherMachine(t *testing.T) {
	s := newScenario(t, 3, waiting+appWith(mounting))
	at, v := s.other(s.hosts()[0]), volumeOn(s.machines[0])
	aside := deadlines.AsideRules.Judge(deadlines.Aside{Volume: v.Key, Name: "m9/1", Bytes: 3 << 30, Current: at.clock().Add(-2 * time.Hour)})
	aside[0].Machine = at.name
	for _, key := range []string{"volume/data", "deployment/app"} {
		says(t, s.why(at, key, aside...), "m9/1 was set aside", "3.0Gi", "is 2h", "peer volume discard volume/data m9/1")
	}
}
