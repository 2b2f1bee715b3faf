package sim

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/sched"
)

func withMembers(seed uint64) Config {
	cfg := short(seed)
	if seed%4 == 0 {
		cfg = withVolumes(seed / 4)
	}
	cfg.Seed, cfg.Members = seed, true
	return cfg
}

// TestMemberSeeds demotes managers and steals members under all faults. FIRST and SEEDS select the seeds.
func TestMemberSeeds(t *testing.T) {
	total, first, n := newFigures(), number(t, "FIRST", 1), number(t, "SEEDS", 200)
	var mu sync.Mutex // guards total
	each(first, n, func(seed uint64) {
		r, err := Run(withMembers(seed))
		mu.Lock()
		defer mu.Unlock()
		total.Add(r.Figures)
		report(t, err)
	})

	reached := []string{
		"a manager is demoted", "a former log is attacked", "a thief's lie about its own object counts", "a volume moves",
		"a volume fails over", "a leased pod is taken over", "an old disk takes a thief for a manager",
	}
	for _, what := range thefts {
		reached = append(reached, what.name)
	}
	for _, what := range reached {
		if t.Logf("%s: %d times in %d seeds", what, total.Sometimes[what], n); n >= 200 && total.Sometimes[what] == 0 {
			t.Fail()
		}
	}
}

// rankedScenario is a calm cluster of the managers m1 and m2, and the member m3.
func rankedScenario(t *testing.T, specs string) (s scenario, anchor, member *machine) {
	s = scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true, Members: true})
	s.apply(s.machines[anchorIndex], specs)
	return s, s.machines[anchorIndex], s.machines[2]
}

// pinned returns a pod that must run on a machine.
func pinned(machine string) string {
	return fmt.Sprintf("{kind: Pod, name: app, spec: {require: {%q: %s}, %s}}", sched.LabelHostname, machine, plain)
}

func podAt(m *machine) *lifecycle.Object { return m.core.Objects("Pod")[0] }

func TestAPodKeepsItsAddressOnTheWayToAMemberAndBack(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m1"))
	address := podAt(anchor).Status().String("status.address")

	for starts, to := range []*machine{member, anchor, member, s.machines[0]} {
		s.apply(anchor, pinned(to.name))
		if s.want(1, starts+2); s.hosts()[0] != to || podAt(anchor).Status().String("status.address") != address {
			t.Fatalf("the pod runs on %s with %v, want %s and %s", s.hosts()[0].name, podAt(anchor).Status(), to.name, address)
		}
	}
}

func TestAFormerHostCannotOverwriteTheNextOne(t *testing.T) {
	s, anchor, member := rankedScenario(t, pinned("m3"))
	s.apply(anchor, pinned("m1"))
	s.ranks.stolen[member] = true

	for range 100 {
		seen, _ := member.core.See(podAt(member).Key)
		thief{w: s.World, m: member, to: anchor, random: s.ranks.random}.writeResult(seen)
		s.runFor(100 * time.Millisecond)
	}
	s.want(1, 2)
	for step, r := range podAt(anchor).Results {
		if r.Untrusted && r.Attempt > 100 {
			t.Errorf("step %s has %+v", step, r)
		}
	}
}

func TestADemotionRestartsNothing(t *testing.T) {
	s, anchor, _ := rankedScenario(t, pinned("m1"))
	founder := s.machines[0]
	founder.post(peer.Demote{})
	s.want(1, 1)
	if voters := anchor.core.Voters().Machines(); len(voters) != 1 || voters[0] != anchor.id || s.figures.Sometimes["a core is rebuilt"] > 0 {
		t.Errorf("the voters are %v, after %d rebuilds", voters, s.figures.Sometimes["a core is rebuilt"])
	}

	s.apply(founder, pinned("m3"))
	if !strings.Contains(s.log.String(), "m1 is a member, and only managers can change the cluster; run the command on m2") {
		t.Error("the member did not refuse the change")
	}
	s.apply(anchor, pinned("m3"))
	s.want(1, 2)
}

func TestAJobOfARemovedMemberStaysFinished(t *testing.T) {
	s, anchor, member := rankedScenario(t, strings.Replace(pinned("m3"), "spec: {", "spec: {restart: never, ", 1))
	for _, in := range member.host.pods {
		member.host.exit(in, in.containers["app"], 0)
	}
	s.runFor(10 * time.Second)

	member.cutPower()
	s.removeAt(anchor, member, func() { member.gone, member.removed = true, true; s.check.damaged(member); s.net.changed() })
	if s.want(0, 1); !podAt(anchor).Status().Has("status.containers.app.exit") {
		t.Errorf("the pod has lost its exit code: %v", podAt(anchor).Status())
	}
}

func TestAMemberWithoutManagersKeepsItsPods(t *testing.T) {
	s, _, member := rankedScenario(t, pinned("m3"))
	s.net.block(map[int]bool{member.index: true}, false)
	s.runFor(time.Minute)

	for _, in := range member.host.pods {
		member.host.exit(in, in.containers["app"], 1)
	}
	s.want(1, 2)
}

func TestAVolumeFailsOverFromAMember(t *testing.T) {
	s, anchor, member := rankedScenario(t, failing+"{kind: Deployment, name: app, spec: {"+mounting+"}}")
	starts := 1
	if s.hosts()[0] != member {
		s.request(anchor, volume.Request{Machine: member.name})
		starts++
	}
	if s.want(1, starts); s.hosts()[0] != member {
		t.Fatalf("the pod runs on %s", s.hosts()[0].name)
	}

	member.cutPower()
	s.want(1, starts+1)
	member.start()
	if s.want(1, starts+1); !strings.Contains(s.log.String(), "continues from copy") {
		t.Error("the volume has not failed over")
	}
}
