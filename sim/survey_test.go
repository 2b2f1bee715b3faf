package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/lifecycle/finding"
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

func TestReportsOfMembersAddUpAndDisplaceNothing(t *testing.T) {
	s := newScenario(t, 3, strings.Replace(web, "labels:", "replicas: 4, labels:", 1)+webService)
	s.runFor(time.Minute)
	at := s.machines[0]

	observation := func(code, machine string, pod api.Key) finding.Finding {
		f := finding.Finding{
			Object: keyOf(t, "service/front"), Code: code, Severity: finding.Warning, Machine: machine, Observed: at.clock(),
			Sentence: fmt.Sprint(code, machine, pod), Details: finding.Details{Pod: pod.String()}, Explains: finding.Refused,
		}
		if machine == "member" {
			f.Check = finding.Reported
		}
		return f
	}
	closedOn := func(machines ...string) (list []finding.Finding) {
		for i, machine := range machines {
			list = append(list, observation(service.TargetClosed, machine, at.core.Objects("Pod")[i].Key))
		}
		return list
	}
	var flood []finding.Finding
	for i := range 100 {
		flood = append(flood, observation(fmt.Sprint("C", i), "member", api.Key{}))
	}

	for want, observed := range map[string][]finding.Finding{
		"critical TargetClosed:reported": closedOn("member", "member", "member", "member"),
		"critical TargetClosed":          closedOn("member", "m1", "member", "member"),
		"warning TargetClosed":           closedOn("member", "m1"),
		"warning C0:reported, warning C1:reported, warning C2:reported, warning TargetClosed": append(flood, closedOn("m1")...),
	} {
		got := strings.NewReplacer("service/front:", "", " 0", "").Replace(strings.Join(at.problems(observed...), ", "))
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	found := explain.Problems(explain.New(at.core, explain.Input{Now: at.clock(), Observed: closedOn("m1", "m2", "m1")}), at.core.List(""))
	if len(found) == 0 || !slices.Equal(found[0].Witnesses, []string{"m1", "m2"}) {
		t.Errorf("the problems are %+v", found)
	}
}
