package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/explain"
	"starling.dev/starling/internal/diagnose/finding"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
)

func TestWhyNamesWhatSlowsASite(t *testing.T) {
	s := newScenario(t, 3, web+webSite)
	s.runFor(time.Minute)
	at := s.machines[1]
	served := at.core.Objects("Pod")[0]
	home := served.Status().String("status.machine")
	evidence := func(of api.Key, code, sentence, shown string) finding.Finding {
		return finding.Finding{
			Object: of, Code: code, Severity: finding.Notice, Machine: home, Observed: at.clock(), Sentence: sentence,
			Figures: map[string]string{finding.FigureEvidence: shown, "path": "/", pod.FigureBriefly: "true"},
		}
	}
	slow := evidence(keyOf(t, "site/shop"), site.AnswersSlow, "it takes 2s", "true")
	elsewhere := evidence(keyOf(t, "site/shop"), site.AnswersSlow, "it takes 3s", "true")
	waits := evidence(served.Key, pod.AwaitsAnswer, "it waits for db", "true")
	stranger := evidence(keyOf(t, "machine/"+home), machinekind.ProcessorsBusy, "programs outside", "true")
	neighbour := evidence(keyOf(t, "machine/"+home), machinekind.ProcessorsBusy, "job/report takes all", finding.ForWhy)

	says(t, s.why(at, "site/shop", waits, stranger), "!notice")
	says(t, s.why(at, "site/shop", slow, elsewhere, waits, stranger), "it takes 2s", "!3s", "it waits for db", "programs outside")
	says(t, s.why(at, "deployment/web", neighbour), "notice ProcessorsBusy: job/report takes all")
	status := explain.New(at.core, explain.Input{Now: at.clock(), Observed: []finding.Finding{slow, waits}})
	if list := status.Findings(slow.Object); len(list) > 0 {
		t.Errorf("status shows what only why should: %v", list)
	}
	if problems := at.problems(neighbour, stranger); len(problems) > 0 {
		t.Errorf("a busy machine is a problem: %v", problems)
	}

	s.runFor(2 * time.Minute)
	says(t, s.why(at, "site/shop", slow, waits, neighbour), "!notice")
}

func TestWhyNamesAFailedJobBesideAWorkloadWithProblems(t *testing.T) {
	const broken = `{kind: Deployment, name: broken, spec: {containers: {app: {image: "localhost/missing:1"}}}}` + "\n---\n"
	s := newScenario(t, 3, web+broken+"{kind: Job, name: migrate, spec: {deadline: 10s, "+plain+"}}")
	s.runFor(time.Minute)

	says(t, s.why(s.machines[1], "deployment/broken"), "notice JobFailedBeside", "job/migrate")
	says(t, s.why(s.machines[1], "deployment/web"), "!job/migrate")
	says(t, s.why(s.machines[1], "job/migrate"), "!JobFailedBeside")
}

func TestWhyNamesPodsThatRunDifferentBuilds(t *testing.T) {
	w := newTagged(t, "Deployment")
	w.edit(w.spec("replicas: 2,", ""))
	s := scenario{World: w.World, t: t}
	says(t, s.why(w.machines[0], "deployment/web"), "!ImagesDiffer")

	w.pushes++
	w.restart(w.machines[0].core.Objects("Pod")[0])
	w.want("after one pod's restart", "0", "1")
	says(t, s.why(w.machines[0], "deployment/web"), "notice ImagesDiffer", "`peer restart deployment/web`")
}
