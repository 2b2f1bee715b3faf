package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
)

func TestWhyQuotesAWorkerThatSharesAServer(t *testing.T) {
	s := newScenario(t, 3, web+caller+strings.Replace(caller, "name: app", "name: worker", 1)+
		strings.Replace(caller, "name: app", "name: worker, namespace: other", 1))
	s.runFor(time.Minute)
	at, needs, fails := s.machines[1], lookedUp(t, "web.default", ""), complaint(t, "no result")

	for worker, want := range map[string]string{"pod/worker": "pod/worker also uses deployment/web", "pod/other/worker": "!worker"} {
		shares := needs
		shares.Object = keyOf(t, worker)
		died := finding.Finding{Object: shares.Object, Machine: "m1", Code: pod.LastComplaint, Observed: at.clock(), Sentence: "ValueError"}
		died.Figures = map[string]string{finding.FigureEvidence: finding.ForWhy, finding.FigureFailure: "true", "line": "ValueError"}
		says(t, s.why(at, "pod/app", needs, fails, shares, died), want)
		says(t, s.why(at, "pod/app", needs, fails, died), "!ValueError")
		says(t, s.why(at, "pod/app", needs, shares, died), "!ValueError")
	}
}

func TestWhyPrefersOngoingErrorsOfNeighboursAndSkipsTheirWarnings(t *testing.T) {
	names, specs := []string{"audit", "backup", "cron", "worker"}, web+caller
	for _, name := range names {
		specs += strings.Replace(caller, "name: app", "name: "+name, 1)
	}
	s := newScenario(t, 3, specs)
	s.runFor(time.Minute)

	at, needs := s.machines[1], lookedUp(t, "web.default", "")
	observed := []finding.Finding{needs, complaint(t, "no result")}
	for _, name := range names {
		shares := needs
		shares.Object = keyOf(t, "pod/"+name)
		f := finding.Finding{Object: shares.Object, Machine: "m1", Code: pod.LastComplaint, Observed: at.clock(), Sentence: name}
		f.Figures = map[string]string{finding.FigureEvidence: finding.ForWhy, "line": name}
		switch name {
		case "backup", "cron":
			f.Figures[finding.FigureFailure] = "true"
		case "worker":
			f.Code, f.Figures = pod.ErrorsInOutput, map[string]string{finding.FigureOngoing: "true", "line": name}
		}
		observed = append(observed, shares, f)
	}
	says(t, s.why(at, "pod/app", observed...), "pod/worker also uses", "pod/backup also uses", "!pod/audit also", "!pod/cron also")
}

func rejection(t *testing.T, status string) finding.Finding {
	return finding.Finding{
		Object: keyOf(t, "site/shop"), Code: site.RequestsRejected, Severity: finding.Notice, Sentence: "its pods answer " + status,
		Figures: map[string]string{"status": status, "path": "/", finding.FigureEvidence: "true", finding.FigureDoubt: "true"},
	}
}

func TestWhyNamesAnAddedJobThatPrecedesAFailure(t *testing.T) {
	s := newScenario(t, 3, web+webSite+"{kind: Job, name: setup, spec: {"+plain+"}}")
	s.runFor(time.Minute)
	at, refused := s.machines[1], rejection(t, "401")
	s.apply(at, "{kind: Job, name: cleanup, spec: {"+plain+"}}")
	s.runFor(time.Minute)

	says(t, s.why(at, "site/shop"), "!job/")
	says(t, s.why(at, "site/shop", refused), "requests to it have failed", "answer 401", "created job/cleanup", "!job/setup")
	refused.Since = at.clock().Add(-90 * time.Second)
	says(t, s.why(at, "site/shop", refused), "!job/")
}

func TestWhyLinksMissingPagesToNewContainers(t *testing.T) {
	s := newScenario(t, 3, web+webSite)
	s.runFor(time.Minute)
	at := s.machines[1]
	s.apply(at, strings.Replace(web, "ports:", "env: {A: b}, ports:", 1))
	s.runFor(time.Minute)

	for status, want := range map[string]string{"404": "outside of volumes", "401": "!volumes"} {
		in := explain.Input{Now: at.clock(), Observed: []finding.Finding{rejection(t, status)}}
		a, _ := explain.New(at.core, in).Why(keyOf(t, "site/shop"))
		says(t, a.LastEdit, want)
	}
}
