package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/explain"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/sim/specs"
)

const (
	stateful = `volumes: {data: {type: directory}}, containers: {app: {image: "localhost/hello:1", mounts: {data: {path: /data}}}}`
	hostPort = `containers: {app: {image: "localhost/hello:1", ports: {http: 80}, hostPorts: {http: 8080}}}`
	tied     = `onLoss: wait, containers: {app: {image: "localhost/hello:1", mounts: {dir: {machine: /srv/hub, path: /config}}}}`
	tiedBoth = `containers: {app: {image: "localhost/hello:1", mounts: {dir: {machine: /srv/hub, path: /c}, data: {volume: data, path: /d}}}}`
)

var appKey = api.Key{Kind: "Deployment", Namespace: "default", Name: "app"}

func appWith(fields string) string { return "{kind: Deployment, name: app, spec: {" + fields + "}}" }

func patchOf(key api.Key, path, value string) peer.Edit {
	return peer.Edit{Kind: peer.EditPatch, Key: key, Fields: api.Fields{path: value}}
}

func drainOf(m *machine) peer.Edit {
	return patchOf(machineKey(m.name), "lifecycle.target", `"drained"`)
}

func resumeOf(m *machine) peer.Edit {
	return patchOf(machineKey(m.name), "lifecycle.target", `"ready"`)
}

// allOnFirst returns three machines, of which the first runs all pods.
func allOnFirst(t *testing.T, text string) scenario {
	s := scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true})
	m1, m2, m3 := s.machines[0], s.machines[1], s.machines[2]
	s.write(m1, drainOf(m2), drainOf(m3))
	s.apply(m1, text)
	s.write(m1, resumeOf(m2), resumeOf(m3))
	s.runFor(2 * time.Minute)
	return s
}

func (s scenario) isDrained(m *machine) bool {
	seen, _ := s.machines[1].core.See(machineKey(m.name))
	return seen.Eval.Goal == api.TargetDrained && seen.Eval.Verdict == lifecycle.Converged
}

// wantRange makes edits, and checks the least and the most pods that run during the next minute. No drained machine may run any.
func (s scenario) wantRange(least, most int, edits ...peer.Edit) {
	s.t.Helper()
	s.people.write(s.machines[1], "edit", edits...)
	counts := []int{len(s.hosts())}
	for end := s.now + time.Minute; s.now < end && s.violation == nil; s.runFor(10 * time.Millisecond) {
		counts = append(counts, len(s.hosts()))
		if slices.ContainsFunc(s.hosts(), s.isDrained) {
			s.t.Fatal("a machine counts as drained while it runs a pod")
		}
	}
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}
	if slices.Min(counts) != least || slices.Max(counts) != most {
		s.t.Errorf("%d to %d pods ran, want %d to %d", slices.Min(counts), slices.Max(counts), least, most)
	}
}

func (s scenario) wantDrained(m *machine) {
	s.t.Helper()
	if !s.isDrained(m) {
		s.t.Errorf("%s is not drained: %s\n%s", m.name, s.why(m, "machine/"+m.name), s.why(m, "deployment/app"))
	}
}

func (s scenario) planOf(edit peer.Edit) string {
	plans, fault := s.machines[0].core.Plan("user:alice", []peer.Edit{edit})
	if fault != nil {
		s.t.Fatal(fault)
	}
	return strings.Join(plans[0].Concerns, "\n")
}

func TestADrainKeepsTheBoundsThatItsPlanNames(t *testing.T) {
	for name, tt := range map[string]struct {
		text, plan  string
		least, most int
	}{
		"one replica":   {appWith(plain), "no gap", 1, 2},
		"all replicas":  {appWith("replicas: 3, " + plain), "no gap", 3, 4},
		"a large surge": {appWith("replicas: 4, surge: 2, unavailable: 1, " + plain), "no gap", 4, 6},
		"autoscaled":    {appWith("scale: {max: 5, cpu: 500m}, " + plain), "no gap", 1, 2},
		"no surge":      {appWith("replicas: 3, surge: 0, unavailable: 1, " + plain), "has surge: 0", 2, 3},
		"volumes":       {appWith("replicas: 3, replicates: true, " + stateful), "moves with its volumes", 2, 3},
		"shared volume": {waiting + appWith("replicas: 2, "+mounting), "together with all pods", 0, 2},
		"a lease":       {appWith("onLoss: failover, " + plain), "never runs twice", 0, 1},
		"a bare pod":    {"{kind: Pod, name: app, spec: {" + plain + "}}", "no deployment", 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := allOnFirst(t, tt.text)
			m1, pods := s.machines[0], len(s.hosts())
			if plan := s.planOf(drainOf(m1)); strings.Count(plan, tt.plan) != pods {
				t.Errorf("the plan says %q", plan)
			}
			s.wantRange(tt.least, tt.most, drainOf(m1))
			s.wantDrained(m1)
			s.wantPodsOn(pods, s.machines[1:]...)
		})
	}
}

// A peer that has just started may learn of a drain before it has heard from the drained machine.
func TestAMomentOfSilenceLetsNoPodMoveOutOfTurn(t *testing.T) {
	s := allOnFirst(t, appWith(plain))
	m1, m2, m3 := s.machines[0], s.machines[1], s.machines[2]
	s.net.block(map[int]bool{0: true}, false)
	for m2.core.Cluster(nil).Member(m1.name).Alive || m3.core.Cluster(nil).Member(m1.name).Alive {
		s.runFor(100 * time.Millisecond)
	}

	s.people.write(m2, "drain", drainOf(m1))
	for end := s.now + 2*time.Second; s.now < end; s.runFor(10 * time.Millisecond) {
		pods := m2.core.List("Pod")
		hasMoved := pods[0].Object.Results["schedule"].Outputs.String("status.machine") != m1.name
		if hasMoved && len(pods) == 1 {
			t.Fatal("the only pod has moved without an additional one")
		}
	}
}

func TestADrainFinishesWithoutRoomForAnAdditionalPod(t *testing.T) {
	s := newScenario(t, 3, appWith("replicas: 2, "+hostPort))
	m := s.hosts()[0]
	says(t, s.planOf(drainOf(m)), "no room for an additional pod")
	s.wantRange(1, 3, drainOf(m))
	s.wantDrained(m)
}

func TestADrainWithoutAnyRoomComesToRest(t *testing.T) {
	for _, name := range []string{"m1", "m2", "m3"} {
		s := scenarioOf(t, Config{Seed: 7, Peers: 3, Duration: time.Minute, Calm: true})
		s.apply(s.machines[0], appWith("require: {node.hostname: "+name+"}, "+plain))
		m := s.hosts()[0]
		s.write(m, drainOf(m))

		says(t, s.why(m, "machine/"+name), "blocked", "no machine fits")
		extra := s.pods("default")[0].Key
		extra.Name = strings.TrimSuffix(extra.Name, "0") + "1"
		if n := len(m.core.Incarnations(extra)); n > 2 {
			t.Errorf("the drain of %s has made %d additional pods", name, n)
		}
	}
}

func TestAPodThatLosesItsLabelSaysSo(t *testing.T) {
	s := allOnFirst(t, appWith("exclude: {rack: [a]}, "+plain))
	says(t, s.why(s.machines[0], "deployment/app"), "!MachineUnsuited")
	s.wantRange(1, 1, patchOf(machineKey("m1"), "spec.labels.rack", `"a"`))
	says(t, s.why(s.machines[0], "deployment/app"), "MachineUnsuited: deployment/app still runs on m1, which has")
}

func TestAStopForADrainIsOnlyANotice(t *testing.T) {
	const site = "\n---\n{kind: Site, name: app, spec: {hosts: [a.test], to: 'app:http'}}"
	s := allOnFirst(t, appWith(strings.Replace(tied, "mounts:", "ports: {http: 80}, mounts:", 1))+site)
	m := s.machines[0]
	s.write(m, drainOf(m))

	for range 3 { // beyond the time limit of the deployment's step
		problems := explain.Problems(explain.New(m.core, explain.Input{Now: m.clock()}), m.core.List(""))
		if len(problems) == 0 || slices.ContainsFunc(problems, func(p finding.Problem) bool { return !p.Intended }) {
			t.Errorf("the problems are %+v", problems)
		}
		s.runFor(6 * time.Minute)
	}
	s.write(m, resumeOf(m))
	s.wantPodsOn(1, m)
}

func TestAVolumeStaysWhileItsPodRepeatsAFailedPull(t *testing.T) {
	s := allOnFirst(t, "{kind: Pod, name: app, spec: {"+stateful+"}}")
	m := s.machines[0]
	s.write(m, patchOf(s.pods("default")[0].Key, "spec.containers.app.image", api.Str(specs.ImageMissing)))
	s.write(m, drainOf(m))

	for end := s.now + time.Minute; s.now < end && s.violation == nil; s.runFor(100 * time.Millisecond) {
		if on := s.pods("default")[0].Status().String("status.machine"); on != m.name {
			t.Fatalf("the pod is placed on %s", on)
		}
	}
	says(t, s.why(m, "volume/app-data"), "could not start again")
}

func TestAnAdditionalPodDoesNotSpoilTheSpread(t *testing.T) {
	s := newScenario(t, 5, appWith("replicas: 4, "+plain))
	for i := range 4 {
		m := s.hosts()[i]
		s.wantRange(4, 5, drainOf(m))
		s.write(m, resumeOf(m))
		if len(slices.Compact(s.hosts())) != 4 {
			t.Fatalf("the pods are on %v", s.podMachines())
		}
	}
}

func TestOtherPlannedMovesKeepTheBounds(t *testing.T) {
	t.Run("a label", func(t *testing.T) {
		s := allOnFirst(t, appWith("replicas: 2, "+plain))
		for _, m := range s.machines {
			s.write(m, patchOf(machineKey(m.name), "spec.labels.eu", `"yes"`))
		}
		s.apply(s.machines[0], "{kind: Namespace, name: default, spec: {machines: {require: {eu: 'yes'}}}}")
		s.wantRange(2, 3, patchOf(machineKey("m1"), "spec.labels.eu", `"no"`))
		s.wantPodsOn(2, s.machines[1:]...)
	})
	t.Run("a balance", func(t *testing.T) {
		s := allOnFirst(t, appWith(plain))
		s.wantRange(1, 2, patchOf(s.pods("default")[0].Key, pod.FieldPrefer, `"m3"`))
		s.wantPodsOn(1, s.machines[2])
	})
	t.Run("a drain after a preference that does not fit", func(t *testing.T) {
		s := allOnFirst(t, appWith(plain))
		s.write(s.machines[0], patchOf(s.pods("default")[0].Key, pod.FieldPrefer, `"m9"`))
		s.wantPodsOn(1, s.machines[0])
		s.wantRange(1, 2, drainOf(s.machines[0]))
		s.wantPodsOn(1, s.machines[1:]...)
	})
}

func TestNoRolloutBlocksADrain(t *testing.T) {
	args := func(value string) peer.Edit { return patchOf(appKey, "spec.containers.app.args", api.List(value)) }
	for name, edits := range map[string][]peer.Edit{
		"paused":  {patchOf(appKey, "lifecycle.paused", "true"), args("2"), args("3")},
		"failing": {patchOf(appKey, "spec.containers.app.image", api.Str(specs.ImageMissing)), args("2"), args("3")},
	} {
		t.Run(name, func(t *testing.T) {
			s := allOnFirst(t, appWith("replicas: 2, rollback: 0s, "+plain))
			for _, edit := range edits {
				s.write(s.machines[0], edit)
			}
			s.wantRange(2, 3, drainOf(s.machines[0]))
			s.wantDrained(s.machines[0])
		})
	}
}

func TestAPodThatCannotStartItsNewRevisionMovesWithTheOld(t *testing.T) {
	for name, pods := range map[string]string{"plain": plain, "with volumes": stateful} {
		for _, paused := range []string{"false", "true"} {
			t.Run(name+", paused "+paused, func(t *testing.T) {
				s := allOnFirst(t, appWith("replicas: 2, replicates: true, surge: 0, unavailable: 1, rollback: 0s, "+pods))
				s.wantRange(2, 2, patchOf(appKey, "spec.containers.app.image", api.Str(specs.ImageMissing)))
				s.write(s.machines[0], patchOf(appKey, "lifecycle.paused", paused))

				s.wantRange(1, 2, drainOf(s.machines[0]))
				s.wantPodsOn(2, s.machines[1:]...)
				s.wantDrained(s.machines[0])
			})
		}
	}
}

func TestADrainKeepsThePodsOfAFailingRolloutAlive(t *testing.T) {
	for name, fields := range map[string]string{"a lease": "onLoss: failover, ", "no surge": "surge: 0, unavailable: 1, "} {
		t.Run(name, func(t *testing.T) {
			s := allOnFirst(t, appWith("replicas: 2, rollback: 0s, "+fields+plain))
			s.write(s.machines[0], patchOf(appKey, "spec.containers.app.image", api.Str(specs.ImageMissing)))
			s.write(s.machines[0], patchOf(appKey, "spec.containers.app.args", api.List("2")))

			s.wantRange(1, 2, drainOf(s.machines[0]))
			s.wantPodsOn(2, s.machines[1:]...)
			s.wantDrained(s.machines[0])
		})
	}
}

func TestADrainAndARolloutShareTheRoomForOnePod(t *testing.T) {
	for _, delay := range []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, 2500 * time.Millisecond} {
		for i := range 3 {
			s := newScenario(t, 3, appWith("replicas: 2, "+hostPort))
			s.people.write(s.machines[1], "edit", patchOf(appKey, "spec.containers.app.args", api.List("2")))
			s.runFor(delay)
			s.people.write(s.machines[1], "edit", drainOf(s.machines[i]))
			for end := s.now + time.Minute; s.now < end && s.violation == nil; s.runFor(10 * time.Millisecond) {
				if len(s.hosts()) == 0 {
					t.Fatal("both replicas are down")
				}
			}
			if s.violation != nil {
				t.Fatal(s.violation)
			}
			s.wantDrained(s.machines[i])
		}
	}
}

func TestAPodThatDoesNotServeOnlyDelaysADrain(t *testing.T) {
	s := allOnFirst(t, appWith("replicas: 2, replicates: true, "+stateful))
	s.write(s.machines[0], patchOf(s.pods("default")[0].Key, "lifecycle.target", `"stopped"`))
	s.wantRange(1, 1, drainOf(s.machines[0]))
	s.wantPodsOn(1, s.machines[1:]...)
	s.wantDrained(s.machines[0])
}

func TestATiedPodStaysWithItsDirectory(t *testing.T) {
	sharer := "{kind: Pod, name: sharer, spec: {" + mounting + "}}\n---\n"
	for i, text := range []string{appWith("replicas: 2, " + tied), waiting + sharer + appWith(tiedBoth)} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			s := allOnFirst(t, text)
			m1, m2 := s.machines[0], s.machines[1]
			says(t, s.planOf(drainOf(m1)), "stops until m1 is resumed", "/srv/hub")
			s.wantRange(0, 2, drainOf(m1))
			s.wantDrained(m1)
			says(t, s.why(m2, "deployment/app"), "/srv/hub", "peer machine resume m1", "!may wait until")

			s.wantPodsOn(0)

			m1.cutPower()
			s.runFor(time.Minute)
			s.write(m2, resumeOf(m1))
			m1.start()
			s.wantPodsOn(2, m1)

			s.write(m2, patchOf(appKey, "lifecycle.target", `"stopped"`))
			s.write(m2, drainOf(m1))
			s.write(m2, patchOf(appKey, "lifecycle.target", `"ready"`))
			s.wantPodsOn(0)
			s.write(m2, resumeOf(m1))
			s.wantPodsOn(2, m1)

			s.write(m2, drainOf(m1))
			s.wantRange(0, 2, patchOf(machineKey("m1"), machinekind.FieldEvict, "true"))
			s.wantDrained(m1)
			s.write(m2, resumeOf(m1))
			s.wantPodsOn(2, s.machines[1:]...)
		})
	}
}

func TestADrainStopsAPodThatReadsADirectoryOfItsRequiredMachine(t *testing.T) {
	s := newScenario(t, 3, appWith(`onLoss: wait, require: {node.hostname: m1},
		containers: {app: {image: "localhost/hello:1", mounts: {hub: {machine: /srv/hub, path: /hub, readonly: true}}}}`))
	m1, m2 := s.machines[0], s.machines[1]

	s.write(m2, drainOf(m1))
	s.wantPodsOn(0)
	s.wantDrained(m1)

	s.write(m2, resumeOf(m1))
	s.wantPodsOn(1, m1)
}

func TestAnEditMovesNoPodOffAMachineThatIsCutOff(t *testing.T) {
	const spec = `{kind: Pod, name: app, spec: {%s, containers: {app: {image: "localhost/hello:1"}}}}`
	for _, fields := range []string{"onLoss: wait", "onLoss: replace, grace: 5m"} {
		for path, value := range map[string]string{"spec.containers.app.resources.cpu": api.CPU(20), "spec.require.disk": `"ssd"`} {
			s := newScenario(t, 3, fmt.Sprintf(spec, fields))
			home := s.hosts()[0]
			other := s.other(home)
			mend := s.net.block(map[int]bool{home.index: true}, false)
			s.runFor(20 * time.Second)

			s.write(other, patchOf(machineKey(other.name), "spec.labels.disk", `"ssd"`))
			s.write(other, patchOf(api.Key{Kind: "Pod", Namespace: api.DefaultNamespace, Name: "app"}, path, value))
			s.runFor(20 * time.Second)
			if hosts := s.hosts(); len(hosts) != 1 {
				t.Errorf("with %s and a new %s, the pod runs on %d machines, want 1", fields, path, len(hosts))
			}

			mend()
			s.runFor(time.Minute)
			if hosts := s.hosts(); len(hosts) != 1 || (hosts[0] == other) != (path == "spec.require.disk") {
				t.Errorf("with %s and a new %s, the pod is not on the one machine that fits after the partition", fields, path)
			}
		}
	}
}

func TestATiedPodWaitsForRoomOnItsMachine(t *testing.T) {
	for _, text := range []string{appWith(tied), waiting + appWith(tiedBoth)} {
		s := allOnFirst(t, strings.Replace(text, "mounts:", "resources: {cpu: 500m}, mounts:", 1))
		m1 := s.machines[0]
		s.write(m1, patchOf(appKey, "lifecycle.target", `"stopped"`))
		s.write(m1, patchOf(machineKey("m1"), "spec.reserve.cpu", api.CPU(m1.host.cpu)))
		s.write(m1, patchOf(appKey, "lifecycle.target", `"ready"`))
		s.wantPodsOn(0)
		s.write(m1, patchOf(machineKey("m1"), "spec.reserve.cpu", api.CPU(0)))
		s.wantPodsOn(1, m1)
	}
}
