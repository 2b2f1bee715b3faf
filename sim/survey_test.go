package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/finding"
)

func TestASurveyKnowsWhatASilentMachineHides(t *testing.T) {
	s := newScenario(t, 3, threeWebs+webSite+`{kind: Deployment, name: db, spec: {onLoss: wait, `+plain+"}}")
	s.runFor(time.Minute)
	var lost *machine
	for _, m := range s.machines {
		for _, o := range m.core.Here() {
			if o.Fields.String("spec.parent.object") == "deployment/db" {
				lost = m
			}
		}
	}

	var observed []finding.Finding
	want := func(when, object, witness string, hidden bool) {
		t.Helper()
		at := s.other(lost)
		survey := explain.NewSurvey(explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed}), at.core.List(""))
		if survey.Hides(object, witness) != hidden {
			t.Errorf("%s: %s with the witness %q is hidden: %v", when, object, witness, !hidden)
		}
	}
	want("at first", "deployment/db", lost.name, false)

	observed = []finding.Finding{{Object: api.Key{Kind: "Machine", Name: lost.name}, Code: finding.ChecksUnavailable, Machine: lost.name}}
	for _, object := range []string{"deployment/db", "machine/" + lost.name, "site/shop"} {
		want("without checks", object, "", false)
		want("without checks", object, s.other(lost).name, false)
		want("without checks", object, lost.name, true)
	}

	observed = nil
	lost.cutPower()
	s.runFor(10 * time.Minute)
	want("later", "deployment/db", "", true)
	want("later", "machine/"+lost.name, "", true)
	want("later", "site/shop", lost.name, true)
	want("after the replacement", "site/shop", "", false)
	want("after the replacement", "deployment/web", lost.name, false)
	want("later", "deployment/deleted", lost.name, false)
}
