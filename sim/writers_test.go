package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/kinds"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/random"
)

// A deployment that is deleted and created again has new pods, and the same volumes. In a partition, each side may have its own.
func TestADeploymentThatIsCreatedAgainHasOneWriter(t *testing.T) {
	seeds := []uint64{26, 45, 198} // in these, a deployment or a running pod loses its name
	for seed := uint64(1000); seed < 1030 && !testing.Short(); seed++ {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { recreateAtRandom(t, seed) })
	}
}

func recreateAtRandom(t *testing.T, seed uint64) {
	s := scenarioOf(t, Config{Seed: seed, Peers: 3, Duration: time.Minute, Calm: true})
	r := s.random.volumes
	volume := random.Pick(r, []string{"type: directory", "copies: 1, every: 10s, onLoss: failover"})
	spec := func(version int) string {
		const fields = `volumes: {data: {%s}}, containers: {app: {image: "localhost/hello:1", args: [v%d], mounts: {data: {path: /data}}}}`
		return workload("Deployment", "db", "surge: 0, unavailable: 1, "+fmt.Sprintf(fields, volume, version))
	}
	watch := func(d time.Duration) {
		for end := s.now + d; s.now < end; s.runFor(10 * time.Millisecond) {
			if len(s.hosts()) > 1 || s.violation != nil {
				t.Fatalf("%d pods write to the volume; want at most one (%v)\n%s", len(s.hosts()), s.violation, s.log)
			}
		}
	}
	pauses := []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 3 * time.Second, 30 * time.Second}

	s.apply(s.machines[0], spec(0))
	for round := range 3 {
		s.net.block(map[int]bool{r.IntN(3): true}, false)
		for i := range 5 {
			at := random.Pick(r, s.machines)
			if r.Chance(0.6) {
				s.people.write(at, "delete", s.deletionsOf("deployment/db")[0])
				watch(r.Between(0, random.Pick(r, pauses)))
			}

			parsed, err := kinds.Catalog().ParseYAML("specs", []byte(spec(10*round+i)))
			if err != nil {
				t.Fatal(err)
			}
			s.people.write(at, "apply", peer.Edit{Kind: peer.EditApply, Key: parsed[0].Key, Fields: parsed[0].Fields})
			watch(r.Between(0, random.Pick(r, pauses)))
		}
		s.net.heal()
		watch(20 * time.Second)
	}

	s.apply(s.machines[0], spec(100))
	watch(time.Minute)
	if len(s.hosts()) != 1 {
		t.Errorf("no pod runs in the end; want one\n%s", s.why(s.machines[0], "deployment/db"))
	}
}

// failUndo makes each undo of a step fail for the pods of a workload.
func (s scenario) failUndo(name, step string) {
	s.hooks.acting = func(turn.Action, time.Duration) {
		for _, m := range s.machines {
			for _, a := range m.actions { // the order has no effect
				if a.Undo && a.Step.Name == step && isNamed(a.Inputs.Key.Name, name) {
					a.fate = failsBefore
				}
			}
		}
	}
}

func TestAVolumeIsFreeOnceTheOldContainersHaveStopped(t *testing.T) {
	s := newScenario(t, 3, waiting+workload("Deployment", "app1", mounting))
	s.failUndo("app1", "network")
	s.write(s.machines[0], s.deletionsOf("deployment/app1")...)
	s.apply(s.machines[0], workload("Deployment", "app2", mounting))
	s.want(1, 2)
}

func TestAStrayThatDoesNotStopHoldsUpOnlyNewWriters(t *testing.T) {
	s := newScenario(t, 3, waiting+workload("Deployment", "app1", mounting))
	s.runFor(3 * time.Minute)
	home := s.hosts()[0]
	s.net.block(map[int]bool{home.index: true}, false)
	s.runFor(20 * time.Second)
	s.apply(s.other(home), workload("Pod", "app2", "hostname: first, "+mounting))
	s.apply(home, workload("Pod", "app2", "hostname: second, "+mounting))
	s.failUndo("app2", "container")
	s.net.heal()
	s.want(2, 2)
	if why := s.why(home, "pod/app2"); !strings.Contains(why, "fails to stop it") {
		t.Errorf("why says %q; want it to name the failing stop", why)
	}

	for _, in := range home.host.pods { // the order has no effect
		if isNamed(in.name, "app1") {
			home.host.exit(in, in.containers["app"], 1)
		}
	}
	s.want(2, 3)

	s.hooks.acting = nil
	s.want(2, 4)
}

func TestAFinishedRunThatCannotBeRemovedHoldsUpNoWriter(t *testing.T) {
	s := newScenario(t, 3, waiting+workload("Job", "app1", mounting))
	s.exitAll(0)
	s.want(0, 1)
	s.failUndo("app1", "container")
	s.write(s.machines[0], s.deletionsOf("job/app1")...)
	s.apply(s.machines[0], workload("Deployment", "app2", mounting))
	s.want(1, 2)
}
