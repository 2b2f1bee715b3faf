package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
)

// atServer returns a fresh finding about the pod of deployment/web.
func atServer(at *machine, f finding.Finding) finding.Finding {
	for _, o := range at.core.Objects("Pod") {
		if strings.HasPrefix(o.Key.Name, "web-") {
			f.Object, f.Machine, f.Observed = o.Key, o.Status().String("status.machine"), at.clock()
		}
	}
	return f
}

func TestWhyNamesTheClientsOfAServerThatIsOutOfConnections(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, needs, refused := s.machines[1], lookedUp(t, "web.default", ""), complaint(t, "too many clients")
	held := atServer(at, finding.Finding{
		Code: pod.ConnectionsHeld, Severity: finding.Notice, Sentence: "97 from job/report",
		Figures: map[string]string{finding.FigureEvidence: "true", finding.FigureExplains: finding.ExplainsCrowding},
	})

	says(t, s.why(at, "pod/app", needs, refused, held), "!job/report")
	refused.Figures[finding.FigureCause] = finding.ExplainsCrowding
	says(t, s.why(at, "pod/app", needs, refused, held), "notice ConnectionsHeld: 97 from job/report")
}

func TestWhyNamesTheFurtherWarningsOfAServer(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, needs := s.machines[1], lookedUp(t, "web.default", "")
	first := atServer(at, finding.Finding{Code: pod.ErrorsInOutput, Severity: finding.Warning, Sentence: "it can't write"})
	second := atServer(at, finding.Finding{Code: pod.TmpfsFull, Severity: finding.Warning, Sentence: "/tmp is full"})

	says(t, s.why(at, "pod/app", needs, first, second), "it can't write", "!is full")
	says(t, s.why(at, "pod/app", needs, complaint(t, "500"), first, second), "notice TmpfsFull", "!ErrorsInOutput: it can't write")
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

func TestWhyGivesOnlyTheServersRemedyForAnErrorThatItsClientRepeats(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, repeated := s.machines[1], complaint(t, "could not extend /data/16384: No space left on device")
	repeated.Severity, repeated.Figures[finding.FigureCause] = finding.Warning, finding.ExplainsSpace
	original := atServer(at, repeated)
	original.Sentence, original.Remedy, repeated.Remedy = "it is full", finding.Advise("Enlarge web."), finding.Advise("Enlarge app.")

	says(t, s.why(at, "pod/app", lookedUp(t, "web.default", ""), repeated), "Enlarge app")
	says(t, s.why(at, "pod/app", lookedUp(t, "web.default", ""), repeated, original), "Enlarge web", "!Enlarge app")
	original.Figures = complaint(t, "could not write /data/journal: No space left on device").Figures
	original.Figures[finding.FigureCause] = finding.ExplainsSpace
	says(t, s.why(at, "pod/app", lookedUp(t, "web.default", ""), repeated, original), "Enlarge app")
}

func TestASiteWhoseRequestsAreRejectedIsNotJustReady(t *testing.T) {
	s := newScenario(t, 3, web+webSite)
	s.runFor(time.Minute)
	rejected := finding.Finding{
		Object: keyOf(t, "site/shop"), Code: site.RequestsRejected, Severity: finding.Notice, Sentence: "all get 404",
		Figures: map[string]string{finding.FigureDoubt: "true"},
	}
	says(t, s.why(s.machines[1], "site/shop", rejected), "site/shop is ready, but recent requests to it have failed")
}

func TestAnEmptyVolumeIsNotNamedBesideACause(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, needs := s.machines[1], lookedUp(t, "web.default", "")
	empty := atServer(at, finding.Finding{
		Code: pod.VolumeUnused, Severity: finding.Notice, Sentence: "it has written nothing",
		Figures: map[string]string{finding.FigureEvidence: finding.ForWhy, finding.FigureAdvice: "true", "path": "/data"},
	})

	says(t, s.why(at, "deployment/web", empty), "written nothing")
	says(t, s.why(at, "pod/app", needs, empty, complaint(t, "protected mode")), "!written nothing")
	says(t, s.why(at, "pod/app", needs, empty, complaint(t, "/data/index is missing")), "written nothing")
}

func TestWhyQuotesOnlyTheLatestOfRunsThatFailAlike(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {schedule: "* * * * *", containers: {app: {image: "localhost/crash:1"}}}}`)
	s.runFor(3*time.Minute + 50*time.Second)
	at := s.machines[1]

	var quotes []finding.Finding
	for _, o := range at.core.Objects("Pod") {
		quotes = append(quotes, finding.Finding{
			Object: o.Key, Machine: o.Status().String("status.machine"), Code: pod.LastOutput, Severity: finding.Notice,
			Figures: map[string]string{"container": "app"}, Sentence: fmt.Sprintf("%s: error %d", o.Key, len(quotes)),
		})
	}
	quotes[0].Sentence += " of another kind"
	answer := s.why(at, "job/j", quotes...)
	says(t, answer, "another kind", "!error 1", "error 2")
	beforeOldest, _, _ := strings.Cut(answer, "another kind")
	says(t, beforeOldest, "error 2")
}

// ongoingError returns an error that the pod of deployment/web keeps writing.
func ongoingError(at *machine, cause, line string) finding.Finding {
	return atServer(at, finding.Finding{
		Code: pod.ErrorsInOutput, Severity: finding.Warning, Sentence: line, Remedy: finding.Advise("Guess."),
		Figures: map[string]string{finding.FigureCause: cause, finding.FigureOngoing: "true", "line": line},
	})
}

func TestWhyBlamesAFirewallOnlyForPodsWhoseLookupsFail(t *testing.T) {
	s := newScenario(t, 3, web)
	s.runFor(time.Minute)
	at := s.machines[1]
	lookup := ongoingError(at, finding.ExplainsLookups, "no such host")
	firewall := finding.Finding{
		Object: keyOf(t, "machine/"+lookup.Machine), Code: finding.MachineCheck, Severity: finding.Warning, Sentence: "it drops DNS",
		Figures: map[string]string{finding.FigureExplains: finding.ExplainsLookups}, Remedy: finding.Advise("Open it."),
	}

	says(t, s.why(at, "deployment/web", firewall), "!warning")
	says(t, s.why(at, "deployment/web", firewall, lookup), "Open it", "!Guess")
}

func TestWhyNamesTheBottleneckOfWorkersThatTimeOut(t *testing.T) {
	s := newScenario(t, 3, web)
	s.runFor(time.Minute)
	at := s.machines[1]
	spins := atServer(at, finding.Finding{
		Code: pod.CPUBound, Severity: finding.Notice, Sentence: "it spins", Remedy: finding.Advise("Find the loop."),
		Figures: map[string]string{finding.FigureEvidence: "true", finding.FigureExplains: finding.ExplainsWorkers},
	})
	spins.Object = keyOf(t, "deployment/web")

	says(t, s.why(at, "deployment/web", spins), "!spins")
	says(t, s.why(at, "deployment/web", spins, ongoingError(at, finding.ExplainsWorkers, "killed")), "warning CPUBound", "!notice", "!Guess")
}

func TestWhyLeavesOutHintsThatCannotExplainAnError(t *testing.T) {
	s := newScenario(t, 3, web)
	s.runFor(time.Minute)
	at := s.machines[1]
	unopened := atServer(at, finding.Finding{
		Code: pod.FileNotOpened, Severity: finding.Notice, Sentence: "unopened",
		Figures: map[string]string{finding.FigureEvidence: finding.ForWhy, finding.FigureExplains: finding.ExplainsSettings, "mounts": "/conf"},
	})
	busy := atServer(at, finding.Finding{
		Severity: finding.Notice, Sentence: "busy", Figures: map[string]string{finding.FigureEvidence: finding.ForWhy},
	})
	busy.Object = keyOf(t, "machine/"+busy.Machine)

	says(t, s.why(at, "deployment/web", unopened, busy, ongoingError(at, "", "SyntaxError")), "!unopened", "!busy")
	says(t, s.why(at, "deployment/web", unopened, busy, ongoingError(at, "", "no /conf/a")), "unopened", "!busy")
	says(t, s.why(at, "deployment/web", unopened, ongoingError(at, "", "can't open /etc/a")), "unopened")
	says(t, s.why(at, "deployment/web", unopened, busy, ongoingError(at, "timeout", "i/o timeout")), "unopened", "busy")
}

func TestWhyNamesAnOperatorThatNoShellReads(t *testing.T) {
	for command, want := range map[string]string{
		`migrate, "&&", serve`: `gets "&&" as a plain argument`, `sh, -c, "a && b"`: "!No shell",
		`cut, -d, ";"`: "!No shell", `find, -exec, ls, ";"`: "!No shell",
	} {
		s := newScenario(t, 3, `{kind: Deployment, name: web, spec: {containers: {app: {image: "localhost/crash:1", command: [`+command+`]}}}}`)
		s.runFor(time.Minute)
		says(t, s.why(s.machines[1], "deployment/web"), want)
	}
}
