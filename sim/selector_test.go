package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

const (
	labelledOnly = `{kind: Namespace, name: default, spec: {machines: {require: {data: "yes"}}}}` + "\n---\n"
	unlimited    = "{kind: Namespace, name: default, spec: {}}\n---\n"
	replicated   = "{kind: Deployment, name: app, spec: {replicas: 3, " + plain + "}}\n---\n"
	withData     = "{kind: Deployment, name: app, spec: {" + mounting + "}}\n---\n"
)

func onlyOn(machine string) string {
	return fmt.Sprintf("{kind: Namespace, name: default, spec: {machines: {require: {node.hostname: %s}}}}\n---\n", machine)
}

// wantPodsOn checks after a while how many pods run, and that they run only on some machines.
func (s scenario) wantPodsOn(pods int, machines ...*machine) {
	s.t.Helper()
	if s.runFor(3 * time.Minute); s.violation != nil {
		s.t.Fatal(s.violation)
	}
	if len(s.hosts()) != pods {
		s.t.Errorf("%d pods run, want %d", len(s.hosts()), pods)
	}
	for _, m := range s.hosts() {
		if !slices.Contains(machines, m) {
			s.t.Errorf("a pod runs on %s", m.name)
		}
	}
}

// planned returns the effects on other objects that the plan for some specs lists.
func (s scenario) planned(text string) string {
	s.t.Helper()
	specs, err := kinds.Catalog().ParseYAML("specs", []byte(text))
	if err != nil {
		s.t.Fatal(err)
	}
	var edits []peer.Edit
	for _, spec := range specs {
		edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: spec.Key, Fields: spec.Fields})
	}
	plans, fault := s.machines[0].core.Plan("user:alice", edits)
	if fault != nil {
		s.t.Fatal(fault)
	}

	var b strings.Builder
	for _, p := range plans {
		fmt.Fprintln(&b, p.Concerns, p.Moves)
	}
	return b.String()
}

func TestPodsFollowTheSelectorOfTheirNamespace(t *testing.T) {
	s := newScenario(t, 3, replicated)
	m1, m2, m3 := s.machines[0], s.machines[1], s.machines[2]
	s.label(m2, "yes")
	s.label(m3, "yes")
	if plan := s.planned(labelledOnly); strings.Count(plan, "has to leave") != 1 || !strings.Contains(plan, "has to leave m1; no gap") {
		t.Errorf("the plan is %s", plan)
	}
	s.apply(m1, labelledOnly)
	s.wantPodsOn(3, m2, m3)
	s.want(3, 5) // an additional pod stands in

	s.label(m2, "no")
	s.wantPodsOn(3, m3)
}

func TestPodWithoutAnAllowedMachine(t *testing.T) {
	s := newScenario(t, 2, "{kind: Pod, name: app1, spec: {"+plain+"}}")
	m1, home := s.machines[0], s.hosts()[0]
	says(t, s.planned(labelledOnly), "pod/app1 has to leave "+home.name+", but would stay there until it can move",
		"only machines with data=yes")

	s.apply(m1, labelledOnly+"{kind: Pod, name: app2, spec: {"+plain+"}}")
	s.want(1, 1)
	for _, pod := range []string{"pod/app1", "pod/app2"} {
		says(t, s.why(m1, pod), "blocked", "m1 is ruled out by namespace/default", "peer edit namespace/default")
	}

	s.apply(m1, unlimited)
	s.want(2, 2)
}

func TestVolumeAndCopyFollowTheSelector(t *testing.T) {
	s := newScenario(t, 4, failing+withData)
	before := volumeOn(s.machines[0])
	var allowed []*machine
	for _, m := range s.machines {
		if !before.Wants(m.name) {
			allowed = append(allowed, m)
			s.label(m, "yes")
		}
	}
	says(t, s.planned(labelledOnly), "volume/data "+before.Home())

	s.apply(s.machines[0], labelledOnly)
	s.wantPodsOn(1, allowed...)
	for _, m := range s.machines {
		if wanted := volumeOn(m).Wants(m.name); wanted != slices.Contains(allowed, m) {
			t.Errorf("%s should have the data or a copy: %v", m.name, wanted)
		}
	}

	s.request(s.machines[0], volume.Request{Machine: before.Home()})
	s.wantPodsOn(1, allowed...)
	says(t, s.why(s.machines[0], "volume/data"), "can't move as requested", "is ruled out by namespace/default")

	home := s.hosts()[0] // the pending request does not keep it there
	s.label(home, "no")
	s.wantPodsOn(1, slices.DeleteFunc(allowed, func(m *machine) bool { return m == home })...)
}

func TestNewVolumeBeginsOnAnAllowedMachine(t *testing.T) {
	greedy := strings.Replace(withData, "mounts:", "resources: {cpu: 900}, mounts:", 1)
	for _, user := range []string{"", withData, greedy} {
		for _, home := range []string{"m2", "m3"} {
			s := newScenario(t, 3, onlyOn(home)+"{kind: Volume, name: data, spec: {}}\n---\n"+user)
			if claims := volumeOn(s.machines[0]).Status.Keys("status.claims"); !slices.Equal(claims, []string{home}) {
				t.Errorf("the volume has been on %v, want only %s", claims, home)
			}
		}
	}
}

func TestNoFailoverToAMachineThatIsRuledOut(t *testing.T) {
	s := newScenario(t, 3, failing+withData)
	home := s.hosts()[0]
	spare := s.machines[volumeOn(home).Status.Strings("status.copied")[0][1]-'1']
	home.cutPower()
	s.apply(spare, onlyOn(s.machines[3-home.index-spare.index].name))
	if s.want(0, 1); volumeOn(spare).Claim.Term != 1 {
		t.Fatal("the volume failed over")
	}

	s.apply(spare, unlimited)
	s.wantPodsOn(1, spare)
}

func TestStartedJobEndsWhereItIs(t *testing.T) {
	s := newScenario(t, 2, "{kind: Job, name: app, spec: {"+plain+"}}")
	home := s.hosts()[0]
	s.apply(home, onlyOn(s.other(home).name))
	s.wantPodsOn(1, home)
	s.want(1, 1)
}

func TestPodThatWritesLeavesADemotedMachineWithItsVolume(t *testing.T) {
	robot := "{kind: Volume, name: data, spec: {}}\n---\n{kind: Pod, name: app, spec: {access: operator, " + mounting + "}}"
	s, anchor, _ := rankedScenario(t, onlyOn("m1")+robot)
	founder := s.machines[0]
	s.apply(anchor, unlimited)
	s.wantPodsOn(1, founder)

	founder.post(peer.Demote{})
	s.wantPodsOn(1, anchor)
}

func TestNamespaceForManagersLeavesADemotedMachine(t *testing.T) {
	s, anchor, _ := rankedScenario(t, "{kind: Namespace, name: default, spec: {machines: {managersOnly: true}}}\n---\n"+replicated)
	founder := s.machines[0]
	s.wantPodsOn(3, founder, anchor)

	founder.post(peer.Demote{})
	s.wantPodsOn(3, anchor)
}
