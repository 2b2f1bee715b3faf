package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
)

// whyWithFresh returns the answer of `why`, given findings that a machine has just observed.
func whyWithFresh(s scenario, object string, observed ...finding.Finding) string {
	at := s.machines[1]
	for i := range observed {
		observed[i].Observed = at.clock()
	}
	return s.why(at, object, observed...)
}

func TestWhyKeepsRoomForQuotesBesideOtherHints(t *testing.T) {
	s := newScenario(t, 3, webWith("replicas: 2")+webSite)
	s.runFor(time.Minute)

	var observed []finding.Finding
	for i := range 6 {
		f := finding.Hint(site.RequestKeepsFailing, fmt.Sprint("request ", i), finding.Remedy{})
		f.Object, f.Figures["request"] = keyOf(t, "site/shop"), f.Sentence
		observed = append(observed, f)
	}
	pods := s.machines[0].core.Objects("Pod")
	advice, quote := finding.Hint(pod.LogsToFile, "advice", finding.Remedy{}), finding.Hint(pod.ErrorInLogFile, "quote", finding.Remedy{})
	advice.Object, quote.Object, quote.Figures["line"] = pods[0].Key, pods[1].Key, "error"
	says(t, whyWithFresh(s, "site/shop", append(observed, advice, quote)...), "request 1", "!request 2", "advice", "quote")
}

func TestWhyNamesTheMissingProbeOnlyAfterTheStart(t *testing.T) {
	const unprobed = `{kind: Deployment, name: web, spec: {containers: {app: {image: "localhost/hello:1", ports: {http: 8080}}}}}`
	s := newScenario(t, 3, unprobed+"\n---\n"+webSite)
	s.runFor(time.Minute)

	refused := finding.Finding{
		Object: keyOf(t, "site/shop"), Code: site.ConnectionsFail, Severity: finding.Warning, Sentence: "refused",
		Figures: map[string]string{"path": "/", finding.FigureCause: "refused"},
	}
	some := refused
	some.Code, some.Figures = site.SomeRequestsFail, map[string]string{"path": "/", finding.FigureEvidence: "true"}
	says(t, whyWithFresh(s, "site/shop", refused), "has no readiness probe")
	says(t, whyWithFresh(s, "site/shop", some), "has no readiness probe")

	s.runFor(10 * time.Minute)
	says(t, whyWithFresh(s, "site/shop", refused), "!probe")
}

func TestWhyGivesNoAdviceForRunsOfAnEarlierSpec(t *testing.T) {
	const job = `{kind: Job, name: j, spec: {containers: {app: {image: "localhost/crash:1", args: [%s]}}}}`
	s := newScenario(t, 3, fmt.Sprintf(job, "old"))
	s.runFor(time.Minute)
	s.apply(s.machines[0], fmt.Sprintf(job, "new"))
	s.runFor(time.Minute)

	var hints []finding.Finding
	for _, o := range s.machines[1].core.Objects("Pod") {
		f := finding.Hint(pod.ErrorsInOutput, "advice for "+o.Fields.Strings("spec.containers.app.args")[0], finding.Remedy{})
		f.Object = o.Key
		hints = append(hints, f)
	}
	if len(hints) != 2 {
		t.Fatalf("the job has %d pods", len(hints))
	}
	says(t, whyWithFresh(s, "job/j", hints...), "advice for new", "!advice for old")
}
