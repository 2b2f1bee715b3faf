package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

func (s scenario) wantProblems(what string, want ...string) {
	s.t.Helper()
	for _, m := range s.machines {
		if !m.powered {
			continue
		}
		if got := m.problems(); !slices.Equal(got, want) {
			s.t.Errorf("%s: %s sees %q, want %q", what, m.name, got, want)
			return
		}
	}
}

func (m *machine) hasIntendedProblem(object string) bool {
	x := explain.NewExamination(explain.New(m.core, explain.Input{Now: m.clock()}))
	for !x.Done() {
		x.Next()
	}
	return slices.ContainsFunc(explain.Problems(x.Explainer, x.Seen), func(p finding.Problem) bool {
		return p.Intended && p.Object.String() == object
	})
}

func patch(key api.Key, path, value string) peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{path: value}}
}

func TestWhatPeopleSwitchOffIsNoProblem(t *testing.T) {
	const client = "{kind: Deployment, name: client, spec: {dependsOn: [deployment/web], " + webContainers + "}}\n---\n"
	const front = `{kind: Site, name: front, spec: {hosts: [front.test], to: "front:http"}}` + "\n---\n"
	const service = "{kind: Service, name: front, spec: {select: {app: web}, ports: {http: {port: 8080}}}}\n---\n"
	key := api.Key{Kind: "Deployment", Namespace: "default", Name: "web"}

	for name, edit := range map[string]peer.Edit{
		"stopped":     patch(key, "lifecycle.target", `"stopped"`),
		"scaled to 0": patch(key, "spec.replicas", "0"),
	} {
		s := newScenario(t, 3, web+webSite+service+front+client)
		s.runFor(time.Minute)
		s.write(s.machines[0], edit)
		s.runFor(5 * time.Minute)
		s.wantProblems(name)
		if !s.machines[0].hasIntendedProblem("site/front") {
			t.Errorf("%s: the problem of the site is not marked as intended", name)
		}

		s.apply(s.machines[0], strings.Replace(client, "client", "late", 1))
		s.runFor(5 * time.Minute)
		s.wantProblems(name + ", and required by a new deployment")
	}
}

func TestADrainedMachineMayBeSwitchedOff(t *testing.T) {
	s := newScenario(t, 3, threeWebs+webSite)
	s.runFor(time.Minute)
	m := s.machines[2]
	s.write(s.machines[0], patch(api.Key{Kind: "Machine", Name: m.name}, "lifecycle.target", `"drained"`))
	s.runFor(5 * time.Minute)
	s.wantProblems("drained")

	m.cutPower()
	s.runFor(5 * time.Minute)
	s.wantProblems("switched off")
}

func TestASilentMachineHidesNoFaultOnAnother(t *testing.T) {
	for i := range 3 {
		crashing := strings.Replace(plain, "hello", "crash", 1)
		s := newScenario(t, 3, "{kind: Deployment, name: agent, spec: {replicas: 3, onLoss: wait, "+crashing+"}}")
		s.runFor(time.Minute)
		s.machines[i].cutPower()
		s.runFor(3 * time.Minute)

		got := s.other(s.machines[i]).problems()
		if len(got) != 2 || !strings.Contains(got[0], "deployment/agent:ContainerExited") || !strings.Contains(got[1], api.MachineSilent) {
			t.Errorf("without %s, the problems are %q", s.machines[i].name, got)
		}
	}
}

func TestASiteWithASilentMachineIsOneProblem(t *testing.T) {
	s := newScenario(t, 3, threeWebs+webSite)
	s.runFor(time.Minute)
	s.machines[2].cutPower()
	s.runFor(10 * time.Minute)
	s.wantProblems("after the replacement", "critical machine/"+s.machines[2].name+":MachineSilent 0")
}

func TestACrashLoopKeepsItsIDWhileTheContainerRuns(t *testing.T) {
	s := newScenario(t, 3, web)
	s.crash(s.hosts()[0], 4, 20*time.Second)
	s.runFor(time.Minute)
	s.wantProblems("between two crashes", "warning deployment/web:ContainerExited 1")

	s.runFor(10 * time.Minute)
	s.wantProblems("long after the last one")
}

func TestAVolumeThatLacksOnlyItsCopyIsAWarning(t *testing.T) {
	s := newScenario(t, 1, waiting+"{kind: Pod, name: db, spec: {"+mounting+"}}")
	s.runFor(5 * time.Minute)

	got := s.machines[0].problems()
	if len(got) != 1 || !strings.HasPrefix(got[0], "warning volume/data:") {
		t.Errorf("the problems are %q", got)
	}
}
