package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// atPodOf returns a fresh finding about a pod of a workload.
func (s scenario) atPodOf(name string, f finding.Finding) finding.Finding {
	at := s.machines[1]
	for _, o := range at.core.Objects("Pod") {
		if strings.HasPrefix(o.Key.Name, name+"-") {
			f.Object, f.Machine, f.Observed = o.Key, o.Status().String("status.machine"), at.clock()
		}
	}
	return f
}

// lookup returns the fact that a pod of one deployment has looked up another.
func (s scenario) lookup(client, server string) finding.Finding {
	return s.atPodOf(client, lookedUp(s.t, server+".default", ""))
}

// causes returns the headline of each group of warnings and worse, after the IDs of its problems.
func (s scenario) causes(observed ...finding.Finding) (lines []string) {
	at := s.running()[0]
	e := explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed})
	for _, g := range explain.ByCause(explain.Problems(e, at.core.List(""))) {
		ids := []string{g.ID()}
		for _, effect := range g.Effects {
			ids = append(ids, effect.ID())
		}
		if line, detail := g.Headline(); g.Severity >= finding.Warning {
			lines = append(lines, fmt.Sprintf("%s %s %s\n%s\n%s", g.Severity, ids, line, detail, g.Remedy.Text))
		}
	}
	return lines
}

// onlyCause returns the only line of causes.
func (s scenario) onlyCause(observed ...finding.Finding) string {
	s.t.Helper()
	lines := s.causes(observed...)
	if len(lines) != 1 {
		s.t.Fatalf("want one problem, got %q", lines)
	}
	return lines[0]
}

func failingRequests(t *testing.T, symptom finding.Symptoms) finding.Finding {
	return finding.Finding{
		Object: keyOf(t, "site/shop"), Machine: "m1", Code: site.ServerErrors, Severity: finding.Critical, Symptom: symptom,
		Details: finding.Details{Backends: []string{"web"}}, Sentence: "it gets errors", Effect: "requests fail", Remedy: finding.Advise("Look."),
	}
}

func causeOf(symptom finding.Symptoms, sentence string) finding.Finding {
	return finding.Finding{
		Code: pod.CPUThrottled, Severity: finding.Notice, Layer: finding.Cause, Explains: symptom,
		Sentence: sentence, Remedy: finding.Advise("Mend it."),
	}
}

func webNamed(name, image string) string {
	return strings.NewReplacer("web", name, "hello", image).Replace(web)
}

func TestACauseCountsOnlyBesideAHarmThatItExplains(t *testing.T) {
	twoRoutes := strings.Replace(webSite, "hosts:", `routes: {a: {path: /a, to: "api:http"}}, hosts:`, 1)
	s := newScenario(t, 3, web+webNamed("api", "hello")+twoRoutes)
	s.runFor(time.Minute)
	throttled, slow := s.atPodOf("web", causeOf(finding.Slow, "it is throttled")), failingRequests(t, finding.Slow)

	if got := s.causes(throttled); len(got) > 0 {
		t.Errorf("a cause without a harm is a problem: %q", got)
	}
	says(t, s.why(s.machines[1], "site/shop", throttled), "notice CPUThrottled")
	says(t, s.onlyCause(throttled, slow), "[site/shop:ServerErrors] it is throttled; requests fail", "Mend it.")
	says(t, s.onlyCause(throttled, failingRequests(t, finding.Failing)), "!throttled", "Look.")

	elsewhere := s.atPodOf("api", throttled)
	says(t, s.onlyCause(elsewhere, slow), "!throttled")
	says(t, s.onlyCause(elsewhere, slow, s.lookup("web", "api")), "it is throttled; requests fail")
	elsewhere.Explains = finding.Failing
	says(t, s.onlyCause(elsewhere, failingRequests(t, finding.Failing), s.lookup("web", "api")), "!throttled")
}

func TestOutputIsQuotedBesideAHarmAndNeverWarns(t *testing.T) {
	s := newScenario(t, 3, web+webSite)
	s.runFor(time.Minute)
	quote := s.atPodOf("web", complaint(t, "no such table"))
	says(t, s.why(s.machines[1], "site/shop", quote), "notice ErrorsInOutput", "!warning")
	says(t, s.onlyCause(quote, failingRequests(t, finding.Failing)), "it gets errors\nit reports no such table\nLook.")

	s.runFor(2 * time.Minute)
	says(t, s.why(s.machines[1], "site/shop", quote), "!no such table")
	says(t, s.onlyCause(quote, failingRequests(t, finding.Failing)), "!no such table")
}

func TestADatabaseThatIsDownIsOneProblem(t *testing.T) {
	s := newScenario(t, 3, web+webSite+webNamed("db", "missing")+webNamed("worker", "crash"))
	s.runFor(time.Minute)
	weak := s.atPodOf("web", causeOf(finding.Failing, "a name is unknown"))
	says(t, s.onlyCause(failingRequests(t, finding.Failing), weak, s.lookup("web", "db"), s.lookup("worker", "db")),
		"critical [deployment/db:ImageNotFound deployment/worker:ContainerExited site/shop:ServerErrors] deployment/db: ")

	if got := s.causes(failingRequests(t, finding.Failing)); len(got) != 3 {
		t.Errorf("unrelated faults are %q", got)
	}
}

func TestWorkloadsThatNeedEachOtherAreStillAProblem(t *testing.T) {
	s := newScenario(t, 3, webNamed("a", "crash")+webNamed("b", "crash"))
	s.runFor(time.Minute)
	says(t, s.onlyCause(s.lookup("a", "b"), s.lookup("b", "a")), "deployment/a:ContainerExited", "deployment/b:ContainerExited")
}

func TestAMissingConfigIsOneProblem(t *testing.T) {
	s := newScenario(t, 3, configured+"\n---\n"+strings.Replace(configured, "web", "api", 1))
	s.runFor(time.Minute)
	says(t, s.onlyCause(), "[deployment/shop/api:ValueMissing deployment/shop/web:ValueMissing]")
}

func TestASiteBehindASilentMachineIsNoProblemOfItsOwn(t *testing.T) {
	s := newScenario(t, 3, webWith("onLoss: wait")+webSite+webService)
	s.runFor(time.Minute)
	s.hosts()[0].cutPower()
	s.runFor(time.Minute)
	says(t, s.onlyCause(), ":MachineSilent service/front:NoReadyPod site/shop:RouteDown]")
}

func TestAFirewallLeadsTheRequestsThatItDrops(t *testing.T) {
	s := newScenario(t, 3, webWith("require: {node.hostname: m3}")+webSite)
	s.runFor(time.Minute)
	for machine, want := range map[string]int{"m1": 1, "m2": 2, "m3": 1} {
		firewall := finding.Finding{
			Object: machineKey(machine), Machine: machine, Code: finding.MachineCheck, Severity: finding.Warning,
			Explains: finding.Unreachable, Sentence: "a firewall drops",
		}
		if got := s.causes(firewall, failingRequests(t, finding.Unreachable)); len(got) != want {
			t.Errorf("with a firewall on %s, the problems are %q", machine, got)
		}
	}
}

func TestScalingToZeroIsQuiet(t *testing.T) {
	s := newScenario(t, 3, webWith("replicas: 0")+webSite+webService)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/web"), "notice NoPods", "!warning")
	if got := s.causes(); len(got) > 0 {
		t.Errorf("the problems are %q", got)
	}
}

func TestAFailedEditLeadsWithItsCause(t *testing.T) {
	s := newScenario(t, 3, threeWebs)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(threeWebs, "hello", "missing", 1))
	for _, want := range [][]string{{"; the 3 old pods still serve\n", "`peer rollback deployment/web`"}, {"rolled back"}} {
		s.runFor(15 * time.Second)
		a, _ := s.machines[1].explainer().Why(keyOf(t, "deployment/web"))
		line, detail := a.Cause.Headline()
		says(t, line, "localhost/missing:1", "!retried")
		says(t, strings.Join([]string{line, detail, a.Cause.Remedy.Text}, "\n"), want...)
		s.runFor(20 * time.Minute)
	}
}

func TestWhyQuotesOnlyTheLatestRun(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {schedule: "* * * * *", containers: {app: {image: "localhost/crash:1"}}}}`)
	s.runFor(3*time.Minute + 50*time.Second)
	var quotes []finding.Finding
	for i, o := range s.machines[1].core.Objects("Pod") {
		f := complaint(t, fmt.Sprint("error ", i))
		f.Object, f.Machine = o.Key, o.Status().String("status.machine")
		quotes = append(quotes, f)
	}
	says(t, s.why(s.machines[1], "job/j", quotes...), "!error 0", "!error 1", "error 2")
}

func TestRoutesThatAreDownForTwoReasonsBelongToNeither(t *testing.T) {
	twoRoutes := strings.Replace(webSite, "hosts:", `routes: {a: {path: /a, to: "api:http"}}, hosts:`, 1)
	s := newScenario(t, 3, webNamed("web", "missing")+webNamed("api", "missing")+twoRoutes)
	s.runFor(time.Minute)
	says(t, fmt.Sprint(s.causes()), "[site/shop:RouteDown]")
}

func TestUnrelatedFaultsAreNotBlamed(t *testing.T) {
	s := newScenario(t, 3, webWith("require: {node.hostname: m1}")+webSite+strings.ReplaceAll(webWith("replicas: 0"), "web", "old"))
	s.runFor(time.Minute)
	path := finding.Finding{
		Object: machineKey("m1"), Machine: "m1", Code: finding.MachineCheck, Severity: finding.Warning, Explains: finding.Slow,
		Details: finding.Details{OtherEnd: "m3"}, Sentence: "packets are lost",
	}
	says(t, fmt.Sprint(s.causes(path, s.lookup("web", "old"), failingRequests(t, finding.Slow))), "[site/shop:ServerErrors] it gets errors")
}

func TestASiteAndItsBackendNameEachOthersTrouble(t *testing.T) {
	s := newScenario(t, 3, webWith("surge: 0, unavailable: 1")+webSite)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/web", failingRequests(t, finding.Failing)), "notice ServerErrors", "peer why site/shop")

	s.apply(s.machines[0], strings.Replace(webWith("surge: 0, unavailable: 1"), "hello", "missing", 1))
	s.runFor(15 * time.Second)
	says(t, s.why(s.machines[1], "site/shop"), "notice ImageNotFound")
	says(t, s.onlyCause(), "warning [deployment/web:ImageNotFound]", "the old pod still serves")
}

func TestAStuckDrainAdvisesNoRollback(t *testing.T) {
	spec := webWith("surge: 0, unavailable: 1")
	s := newScenario(t, 3, spec)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(spec, "8080", "8081", 1))
	s.runFor(time.Minute)

	home := s.hosts()[0]
	const step = "{kind: Step, name: s, spec: {kind: Pod, loop: audit, existing: now, requires: [schedule], requiredBy: [image]}}"
	if refused := s.refusal(step); refused != "" {
		t.Fatal(refused)
	}
	s.runFor(time.Minute)
	for _, m := range s.machines {
		m.host.detached = m != home // so the pod can't start elsewhere
	}

	drained := api.Fields{"lifecycle.target": api.Str(api.TargetDrained)}
	s.write(home, peer.Edit{Kind: peer.EditPatch, Key: machineKey(home.name), Fields: drained})
	s.runFor(20 * time.Second)
	says(t, s.why(home, "deployment/web"), "not attached", "still serves, on "+home.name, "!peer rollback")
}

func TestAMachineWithoutAMajoritySuspectsItself(t *testing.T) {
	s := newScenario(t, 3, threeWebs)
	s.runFor(time.Minute)
	s.switchOffZone("abb", 'b')
	s.runFor(time.Minute)
	says(t, s.why(s.machines[0], "machine/m2"), "First check the network of m1", "peer join --no-run ADDRESS")
	says(t, s.why(s.machines[0], "machine/m1"), "pods with onLoss: failover can't start")
}
