package sim

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

const caller = "{kind: Pod, name: app, spec: {require: {node.hostname: m1}, " + plain + "}}\n---\n"

func lookedUp(t *testing.T, names, recent string) finding.Finding {
	return finding.Finding{
		Object: keyOf(t, "pod/app"), Machine: "m1", Code: pod.NamesUsed, Severity: finding.Notice, Sentence: "it has looked up names",
		Layer: finding.Fact, Details: finding.Details{Names: strings.Fields(names), RecentNames: strings.Fields(recent)},
	}
}

func complaint(t *testing.T, line string) finding.Finding {
	return finding.Finding{
		Object: keyOf(t, "pod/app"), Machine: "m1", Code: pod.ErrorsInOutput, Severity: finding.Notice, Sentence: "it reports " + line,
		Layer: finding.Evidence, Details: finding.Details{Quote: line},
	}
}

func TestWhyFollowsAClientToTheServersThatItLookedUp(t *testing.T) {
	s := newScenario(t, 3, web+webService+caller)
	at := s.machines[1]
	needs, once := lookedUp(t, "never.default web.default", "never.default web.default"), lookedUp(t, "front.default", "")
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "!ServerAtFault", "!looked up")

	s.apply(at, strings.Replace(web, "labels:", "replicas: 0, labels:", 1))
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "notice ServerAtFault")
	needs.Observed = at.clock()
	says(t, s.why(at, "pod/app", needs), "warning ServerAtFault: pod/app uses deployment/web, which is down", "scaled to 0", "!never")
	says(t, s.why(at, "pod/app", once), "notice ServerAtFault: pod/app uses service/front", "scaled to 0")
	refused := complaint(t, "connection refused")
	says(t, s.why(at, "pod/app", once, refused), "notice ServerAtFault")

	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "deployment/web")})
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "warning ServerAtFault", "deleted deployment/web", "peer rollback deployment/web")
}

func TestWhyFollowsAClientThroughAnInternalSite(t *testing.T) {
	s := newScenario(t, 3, web+caller+`{kind: Site, name: orders, spec: {internal: true, to: "web:http"}}`)
	at, needs := s.machines[1], lookedUp(t, "orders.default", "orders.default")
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "!ServerAtFault")

	s.apply(at, strings.Replace(web, "labels:", "replicas: 0, labels:", 1))
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "pod/app uses site/orders", "scaled to 0", "peer scale deployment/web 1")

	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: keyOf(t, "site/orders")})
	s.runFor(time.Minute)
	says(t, s.why(at, "pod/app", needs), "deleted site/orders")
}

func TestWhyLeadsWithTheReasonForASilence(t *testing.T) {
	s := newScenario(t, 3, strings.Replace(caller, "require:", "onLoss: wait, require:", 1))
	s.runFor(time.Minute)
	s.machines[0].cutPower()
	s.runFor(time.Minute)

	dead := finding.Finding{
		Object: keyOf(t, "machine/m1"), Code: finding.PeerDead, Severity: finding.Critical, Sentence: "its peer has died",
		Remedy: finding.Advise("Start the peer."),
	}
	for _, object := range []string{"pod/app", "machine/m1"} {
		cause, _, _ := strings.Cut(s.why(s.machines[1], object, dead), "\n")
		says(t, cause, "has been silent", "its peer has died", "Start the peer.")
	}
}

func TestWhyOfARolloutWithoutRoomForItsSurge(t *testing.T) {
	tight := strings.Replace(web, "ports: {http: 8080}", "ports: {http: 8080}, resources: {memory: 2Gi}", 1)
	tight = strings.Replace(tight, "labels:", "require: {node.hostname: m1}, labels:", 1)
	s := newScenario(t, 3, tight)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "deployment/web"), "converged", "!SurgeUnplaced")

	s.apply(s.machines[1], strings.Replace(tight, "8080", "8081", 1))
	s.runFor(20 * time.Second)
	says(t, s.why(s.machines[1], "deployment/web"), "notice SurgeUnplaced", "surge: 0 and unavailable: 1")

	s.apply(s.machines[1], strings.Replace(tight, "2Gi", "512Gi", 1))
	s.runFor(20 * time.Second)
	says(t, s.why(s.machines[1], "deployment/web"), "no machine fits", "!SurgeUnplaced")
}

func TestWhyOfASelectorThatIsTooWide(t *testing.T) {
	staging := strings.Replace(web, "name: web", "name: staging", 1)
	checkAnswers(t, map[string]whyCase{
		"two deployments": {web + staging + webService, "service/front", []string{"over deployment/staging and deployment/web"}},
	})
}

func TestServersThatLookEachOtherUpAreStillSuspected(t *testing.T) {
	s := newScenario(t, 3, web+strings.Replace(web, "name: web", "name: worker", 1)+caller)
	s.runFor(time.Minute)
	at, observed := s.machines[1], []finding.Finding{lookedUp(t, "web.default", "")}
	for _, p := range at.core.List("Pod") {
		f := lookedUp(t, "web.default worker.default", "")
		f.Object, f.Machine = p.Object.Key, p.Kind.MachineOf(p.Object)
		if strings.HasPrefix(f.Object.Name, "w") {
			observed = append(observed, f)
		}
		if strings.HasPrefix(f.Object.Name, "web") {
			observed = append(observed, finding.Finding{Object: f.Object, Machine: f.Machine, Severity: finding.Warning, Sentence: "it is odd"})
		}
	}

	e := explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed})
	e.Findings(keyOf(t, "deployment/web")) // as status does
	if a, _ := e.Why(keyOf(t, "pod/app")); len(a.Findings) != 1 || !strings.HasSuffix(a.Findings[0].Sentence, "it is odd") {
		t.Errorf("got %+v", a.Findings)
	}
}

func TestWhyOfARouteThatGetsNoRequests(t *testing.T) {
	shadowed := strings.Replace(webSite, "hosts:", `routes: {all: {path: /, to: "web:http"}}, hosts:`, 1)
	checkAnswers(t, map[string]whyCase{
		"the site's own path": {web + shadowed, "site/shop", []string{"warning RouteShadowed", "spec.routes.all gets no requests"}},
	})
}

func TestWhyOfAClientThatFailedBehindAnAllow(t *testing.T) {
	const allow = "{kind: Allow, name: inner, spec: {from: {labels: {app: web}}, to: {labels: {app: web}}}}"
	s := newScenario(t, 3, web+strings.Replace(caller, "hello", "crash", 1)+allow)
	s.runFor(time.Minute)
	says(t, s.why(s.machines[1], "pod/app"), "!NotAllowed")
	says(t, s.why(s.machines[1], "pod/app", lookedUp(t, "web.default", "")), "has looked up deployment/web, but no Allow lets it")
}

func TestWhyOfAFailingClientLooksAtItsServer(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	s.apply(s.machines[0], strings.Replace(web, "labels:", "replicas: 2, labels:", 1))
	s.runFor(time.Minute)
	lastEdit := func(observed ...finding.Finding) string {
		at := s.machines[1]
		a, _ := explain.New(at.core, explain.Input{Now: at.clock(), Observed: observed}).Why(keyOf(t, "pod/app"))
		return a.LastEdit
	}

	needs := lookedUp(t, "web.default", "")
	says(t, lastEdit(needs), "!deployment/web")
	says(t, lastEdit(needs, complaint(t, "no such table")), "changed spec.replicas of deployment/web", "from nothing to 2")

	server := s.machines[1].core.List("Pod")[1]
	loses := finding.Finding{
		Object: server.Object.Key, Machine: server.Kind.MachineOf(server.Object), Code: pod.VolumeUnused, Severity: finding.Notice,
		Sentence: "its database has no volume",
	}
	says(t, s.why(s.machines[1], "pod/app", needs, loses), "!no volume")
	says(t, s.why(s.machines[1], "pod/app", needs, loses, complaint(t, "no such table")), "its database has no volume")
}

func TestWhyOfAClientNamesWhatHasHappenedToItsServer(t *testing.T) {
	s := newScenario(t, 3, web+caller)
	s.runFor(time.Minute)
	at, needs := s.machines[1], lookedUp(t, "web.default", "")
	server := at.core.List("Pod")[1]
	event := finding.Finding{Object: server.Object.Key, Machine: server.Kind.MachineOf(server.Object), Sentence: "it has lost data"}

	event.Code, event.Severity = pod.VolumeEmptied, finding.Warning
	says(t, s.why(at, "pod/app", needs, event), "notice ServerAtFault", "it has lost data")

	stopped := complaint(t, "connection refused")
	event.Code, event.Severity = pod.VolumeUnused, finding.Notice
	says(t, s.why(at, "pod/app", needs, event, stopped), "it has lost data")
}
