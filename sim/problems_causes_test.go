package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

func TestAVagueProblemNamesTheCauseBehindIt(t *testing.T) {
	const db = "{kind: Pod, name: db-0, spec: {labels: {app: db}, onLoss: wait, require: {node.hostname: m3}, " + plain + "}}\n---\n" +
		"{kind: Service, name: db, spec: {select: {app: db}}}\n---\n"
	front := strings.Replace(web, "labels:", "require: {node.hostname: m1}, labels:", 1)
	routed := strings.Replace(webSite, "hosts:", `routes: {docs: {path: /docs, to: "docs:http"}}, hosts:`, 1)
	s := newScenario(t, 3, front+strings.ReplaceAll(front, "web", "docs")+strings.ReplaceAll(front, "web", "api")+db+routed)
	s.runFor(time.Minute)
	at := s.machines[1]

	problem := func(symptom finding.Symptoms, behind string, others ...finding.Finding) string {
		observed := []finding.Finding{{
			Object: keyOf(t, "site/shop"), Machine: "m1", Code: site.ServerErrors, Severity: finding.Critical, Sentence: "requests fail",
			Symptom: symptom, Details: finding.Details{Backends: strings.Fields(behind)},
			Remedy: finding.Run("Look at %s.", "peer logs"),
		}}
		for _, o := range at.core.Objects("Pod") {
			owner, _, _ := strings.Cut(o.Key.Name, "-")
			if name := map[string]string{"web": "api.default", "api": "db.default"}[owner]; name != "" {
				f := lookedUp(t, name, name)
				f.Object, f.Observed = o.Key, at.clock()
				observed = append(observed, f)
			}
		}

		e := explain.New(at.core, explain.Input{Now: at.clock(), Observed: append(observed, others...)})
		for _, p := range explain.Problems(e, at.core.List("")) {
			if p.ID() == "site/shop:ServerErrors" {
				return p.Severity.String() + " " + p.Sentence + ". " + p.Remedy.Text + " " + p.Remedy.Command
			}
		}
		return "no problem has the ID"
	}
	says(t, problem(finding.Failing, "web"), "critical requests fail. Look at `peer logs`.")
	for _, o := range at.core.Objects("Pod") {
		unrelated := finding.Finding{
			Object: o.Key, Machine: o.Fields.String("spec.require.node.hostname"), Code: "CPUThrottled", Severity: finding.Warning,
			Observed: at.clock(), Sentence: "it is slow", Remedy: finding.Advise("Raise its limit."),
		}
		says(t, problem(finding.Failing, "web", unrelated), "critical requests fail. Look at `peer logs`.")
	}

	s.machines[2].cutPower()
	s.runFor(time.Minute)
	says(t, problem(finding.Failing, "web"), "critical requests fail; ", "uses deployment/api", "uses service/db", "m3, which has been silent",
		"Bring the machine back", "!peer logs")
	says(t, problem(finding.Failing, ""), "m3, which has been silent")
	says(t, problem(finding.Failing, "docs"), "critical requests fail. Look at `peer logs`.")
	says(t, problem(finding.Unreachable, "web"), "critical requests fail. Look at `peer logs`.")
}

func TestADeclaredDependencyIsALikelyCauseToo(t *testing.T) {
	const db = "{kind: Pod, name: db, spec: {onLoss: wait, require: {node.hostname: m3}, " + plain + "}}\n---\n"
	front := strings.Replace(web, "labels:", "require: {node.hostname: m1}, dependsOn: [pod/db], labels:", 1)
	s := newScenario(t, 3, front+db+webSite)
	s.runFor(time.Minute)
	s.machines[2].cutPower()
	s.runFor(time.Minute)

	at := s.machines[1]
	e := explain.New(at.core, explain.Input{Now: at.clock(), Observed: []finding.Finding{{
		Object: keyOf(t, "site/shop"), Machine: "m1", Code: site.ServerErrors, Severity: finding.Critical, Sentence: "requests fail",
		Symptom: finding.Failing,
	}}})
	var sentences string
	for _, p := range explain.Problems(e, at.core.List("")) {
		if p.ID() == "site/shop:ServerErrors" {
			sentences += p.Sentence
		}
	}
	says(t, sentences, "the likely cause: ", "requires pod/db", "m3, which has been silent")
}
