package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

func TestWhyNamesTheFurtherWarningsOfAServer(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, needs := s.machines[1], lookedUp(t, "web.default", "")
	first := s.atPodOf("web", finding.Finding{Code: pod.ShareDown, Severity: finding.Warning, Sentence: "it can't write"})
	second := s.atPodOf("web", finding.Finding{Code: pod.TmpfsFull, Severity: finding.Warning, Sentence: "/tmp is full"})

	says(t, s.why(at, "pod/app", needs, first, second), "it can't write", "!is full")
	says(t, s.why(at, "pod/app", needs, complaint(t, "500"), first, second), "notice TmpfsFull")
}

func TestWhyNamesTheFailedRunBeforeTheCurrentOne(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: report, spec: {schedule: "* * * * *", deadline: 40s, `+plain+"}}")
	s.runFor(3 * time.Minute)
	for range 6 {
		s.runFor(10 * time.Second)
		says(t, s.why(s.machines[1], "job/report"), "did not finish within its deadline", "raise spec.deadline")
	}
}

func TestWhyNamesThePodsOfACanary(t *testing.T) {
	s := newScenario(t, 3, strings.Replace(web, "labels:", "replicas: 2, labels:", 1))
	s.runFor(time.Minute)
	const args = "spec.containers.app.args"
	at := s.machines[1]
	canary := api.Fields{deployment.FieldPercent: api.Int(50), args: api.List("new")}
	s.write(at, peer.Edit{Kind: peer.EditPatch, Key: keyOf(t, "deployment/web"), Fields: canary})
	s.runFor(2 * time.Minute)

	answer := s.why(at, "deployment/web")
	says(t, answer, "namely pod/")
	for _, o := range at.core.Objects("Pod") {
		if strings.Contains(answer, o.Key.String()) != (o.Fields.Has(args) && !o.Deleted) {
			t.Errorf("%s has the arguments %s:\n%s", o.Key, o.Fields[args], answer)
		}
	}
}
