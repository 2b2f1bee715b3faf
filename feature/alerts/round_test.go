package alerts

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle/finding"
)

func (r *rig) silence(d time.Duration, match string) {
	r.object.Fields[alert.FieldSilences+".a.until"] = api.Time(r.now.Add(d))
	r.object.Fields[alert.FieldSilences+".a.match"] = api.List(match)
}

func (r *rig) wantNone() {
	r.t.Helper()
	if got := r.take(); len(got) > 0 {
		r.t.Fatalf("the receiver got %q", got)
	}
}

func TestAProblemThatIsSeenOnceWritesNothing(t *testing.T) {
	r := newRig(t, webhook+", for: 1m15s") // each round has a new survey
	r.run(time.Minute)
	r.writes, r.problems = 0, []finding.Problem{crash("web")}
	r.run(time.Second)
	r.problems = nil
	if r.run(time.Hour); r.writes > 0 {
		t.Errorf("%d writes", r.writes)
	}
}

func TestASilenceHoldsBackWhatWaitsForTheReceiver(t *testing.T) {
	r := newRig(t, webhook)
	worse := crash("worse")
	worse.Severity = finding.Warning
	r.problems = []finding.Problem{worse}
	r.run(10 * time.Minute)
	r.wantOne("[warning]")

	r.setDown(true)
	r.problems = []finding.Problem{crash("worse"), crash("lasting"), crash("missed"), crash("ending")}
	r.run(10 * time.Minute)
	r.problems = []finding.Problem{crash("worse"), crash("lasting"), crash("ending")}
	r.run(10 * time.Minute)

	r.problems = r.problems[:2]
	r.silence(time.Hour, "deployment")
	r.setDown(false)
	r.start("m1")
	r.run(time.Hour)
	r.wantNone()
	if s := r.status(); s.Waiting != 0 || s.Receiver != (alert.Failure{}) {
		t.Errorf("the status is %+v", s)
	}

	r.run(10 * time.Minute)
	got := strings.Join(r.take(), " ")
	if strings.Count(got, `"state":"firing","severity":"critical"`) != 2 || strings.Contains(got, "resolved") {
		t.Errorf("after the silence, the receiver got %s", got)
	}
}

func TestASilenceHoldsBackARepetition(t *testing.T) {
	r := newRig(t, webhook)
	r.problems = []finding.Problem{crash("web")}
	r.run(10 * time.Minute)
	r.wantOne("firing")

	r.setDown(true)
	r.problems = nil
	r.run(10 * time.Minute)
	r.problems = []finding.Problem{crash("web")}
	r.run(10 * time.Minute)

	r.silence(time.Hour, "deployment/web")
	r.setDown(false)
	r.run(time.Hour)
	r.wantNone()
	if s := r.status(); s.Receiver != (alert.Failure{}) {
		t.Errorf("the status is %+v", s)
	}
	r.run(time.Minute)
	r.wantOne("firing")
}

func TestTheNextSenderDropsAMissedProblemThatIsNowExcepted(t *testing.T) {
	r := newRig(t, webhook)
	r.setDown(true)
	r.problems = []finding.Problem{crash("web"), crash("test-1")}
	r.run(10 * time.Minute)
	r.problems = nil
	r.run(10 * time.Minute)

	r.object.Fields["spec.except"] = api.List("deployment/default/test-*")
	r.setDown(false)
	r.start("m1")
	r.run(10 * time.Minute)
	if got := r.take(); len(got) != 1 || strings.Contains(got[0], "test-1") {
		t.Errorf("the receiver got %q", got)
	}
}

func TestAnAlertForAJobTellsOfTheMachineThatItWaitsFor(t *testing.T) {
	r := newRig(t, webhook+", only: [job/report]")
	stuck := []finding.Problem{{
		Finding:  finding.Finding{Object: api.Key{Kind: "Machine", Name: "m1"}, Code: api.NoMajority, Severity: finding.Critical},
		Affected: []api.Key{{Kind: "Job", Namespace: "default", Name: "report"}},
	}}
	r.problems = stuck
	r.silence(time.Hour, "job/report")
	r.run(time.Hour)
	r.wantNone()
	r.run(10 * time.Minute)
	r.wantOne("[critical] machine/m1:NoMajority", "job/report")
	r.problems = nil
	r.run(10 * time.Minute)
	r.wantOne("[resolved]")

	r.setDown(true)
	r.problems = stuck
	r.run(10 * time.Minute)
	r.problems = nil
	r.run(10 * time.Minute)
	r.setDown(false)
	r.start("m2")
	r.run(10 * time.Minute)
	r.wantOne(`"missed":true`)
}

func TestTheCauseFitsTheSeverityOfAProblemThatHasBecomeMilder(t *testing.T) {
	milder := crash("web")
	milder.Severity, milder.Sentence = finding.Warning, "web was restarted"

	for sender, cause := range map[string]string{
		"same": "web quotes its output",
		"next": "an earlier sender has found it more severe than this: web was restarted",
	} {
		r := newRig(t, webhook)
		r.setDown(true)
		r.problems = []finding.Problem{crash("web")}
		r.run(5 * time.Minute)
		r.problems = []finding.Problem{milder}
		r.run(time.Minute)

		if sender == "next" {
			r.start("m2")
		}
		r.setDown(false)
		r.run(10 * time.Minute)
		r.wantOne(`"severity":"critical"`, `"cause":"`+cause+`"`)
	}
}

func TestAReceiverThatDropsMessagesIsNamedBeforeTheFirstOne(t *testing.T) {
	r := newRig(t, `webhook: "${secret/alerts:url}"`)
	one := round{cfg: r.sender.cfg, spec: alert.SpecOf(r.object.Key, r.object.Fields)}
	for url, warns := range map[string]bool{"https://example.logic.azure.com/workflows/1/triggers/manual": true, r.url: false} {
		r.url = url
		one.checkFormat(t.Context())
		if reason := alert.StatusOf(one.summary().Fields()).Format.Reason; (reason != "") != warns {
			t.Errorf("%s: %q", url, reason)
		}
	}
}
