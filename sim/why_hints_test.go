package sim

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/internal/explain"
	"starling.dev/starling/internal/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
)

// sentencesWith returns the findings of `why`, given some fresh observations of m1.
func sentencesWith(t *testing.T, s scenario, object string, observed ...finding.Finding) (text string) {
	t.Helper()
	at := s.machines[0]
	for i := range observed {
		observed[i].Machine, observed[i].Observed = at.name, at.clock()
	}

	a, _ := explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed}).Why(keyOf(t, object))
	for _, f := range a.Findings {
		text += f.Sentence + "\n"
	}
	return text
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
	says(t, sentencesWith(t, s, "site/shop", append(observed, advice, quote)...), "request 1", "!request 2", "advice", "quote")
}

func TestWhyNamesTheMissingProbeOnlyAfterTheStart(t *testing.T) {
	const unprobed = `{kind: Deployment, name: web, spec: {containers: {app: {image: "localhost/hello:1", ports: {http: 8080}}}}}`
	s := newScenario(t, 3, unprobed+"\n---\n"+webSite)
	s.runFor(time.Minute)

	refused := finding.Finding{
		Object: keyOf(t, "site/shop"), Code: site.ConnectionsFail, Severity: finding.Warning, Sentence: "refused",
		Figures: map[string]string{"path": "/", finding.FigureCause: "refused"},
	}
	closed := finding.Finding{Object: s.machines[0].core.Objects("Pod")[0].Key, Code: pod.PortClosed, Sentence: "closed"}
	says(t, sentencesWith(t, s, "site/shop", refused), "has no readiness probe")
	says(t, sentencesWith(t, s, "site/shop", refused, closed), "!probe")

	s.runFor(10 * time.Minute)
	says(t, sentencesWith(t, s, "site/shop", refused), "!probe")
}
