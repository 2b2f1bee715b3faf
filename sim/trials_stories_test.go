package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/sim/specs"
)

const probed = `containers: {app: {image: "localhost/hello:1", probes: {readiness: {http: "` + rightProbe + `"}}}}`

// withProbes returns machines that answer probes.
func withProbes(t *testing.T, machines int, text string) scenario {
	s := scenarioOf(t, Config{Seed: 7, Peers: machines, Duration: time.Minute, Calm: true})
	s.weather.trials = true
	s.apply(s.machines[0], text)
	return s
}

func imageEdit(image string) peer.Edit {
	return patchOf(appKey, "spec.containers.app.image", api.Str(image))
}

// wantRevisions checks the revisions of the pods, by slot.
func (s scenario) wantRevisions(want string) {
	s.t.Helper()
	if s.violation != nil {
		s.t.Fatal(s.violation)
	}

	var got []string
	for _, p := range s.pods("default") {
		got = append(got, p.Fields["spec.parent.revision"])
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("the pods have the revisions %v, want %s\n%s", got, want, s.why(s.machines[0], "deployment/app"))
	}
}

func (s scenario) wantConverged(want bool) {
	s.t.Helper()
	if seen, _ := s.machines[0].core.See(appKey); (seen.Eval.Verdict == lifecycle.Converged) != want {
		s.t.Fatalf("the deployment is %s\n%s", seen.Eval.Verdict, s.why(s.machines[0], "deployment/app"))
	}
}

// exitAll ends each container once.
func (s scenario) exitAll(code uint32) {
	for _, m := range s.machines {
		for _, id := range sortedIDs(m.host.pods) {
			m.host.exit(m.host.pods[id], m.host.pods[id].containers["app"], code)
		}
	}
	s.runFor(15 * time.Second)
}

func TestPodsKeepTheirRevisionDuringATrial(t *testing.T) {
	for bounds, want := range map[string]string{"": "1 1 2", "unavailable: 1,": "1 1 2", "surge: 0, unavailable: 1,": "2 1"} {
		t.Run(bounds, func(t *testing.T) {
			s := newScenario(t, 3, appWith("replicas: 2, "+bounds+plain))
			s.write(s.machines[0], imageEdit(specs.ImageMissing))
			s.wantRevisions(want)

			s.exitAll(1)
			s.wantRevisions(want)
			s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: s.pods("default")[1].Key})
			s.wantRevisions(want)
		})
	}
}

func TestAnOnlyPodIsReplacedWithItsOwnRevision(t *testing.T) {
	s := newScenario(t, 3, appWith(plain))
	s.write(s.machines[0], imageEdit(specs.ImageMissing))
	s.write(s.machines[0], patchOf(appKey, "spec.containers.app.args", api.List("2")))
	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: s.pods("default")[0].Key})
	s.wantRevisions("1 3")
}

func TestARevisionThatPassedOnARetryIsProven(t *testing.T) {
	s := newScenario(t, 3, appWith("rollback: 1s, "+plain))
	s.write(s.machines[0], patchOf(appKey, "spec.require.disk", `"fast"`))
	s.write(s.machines[0], patchOf(machineKey("m1"), "spec.labels.disk", `"fast"`))
	s.write(s.machines[0], patchOf(appKey, "lifecycle.retry", "1"), patchOf(machineKey("m2"), "spec.labels.disk", `"fast"`))
	s.wantRevisions("2")

	s.write(s.machines[0], patchOf(appKey, "spec.rollback", `"1h"`))
	s.write(s.machines[0], imageEdit(specs.ImageMissing))
	s.exitAll(1)
	s.wantRevisions("2 4")
}

func TestAWrongProbeStopsAtTheFirstPod(t *testing.T) {
	s := withProbes(t, 3, appWith("replicas: 3, surge: 0, unavailable: 1, "+probed))
	s.people.write(s.machines[0], "edit", patchOf(appKey, fieldProbe, api.Str(wrongProbe)))
	s.runFor(time.Second) // the pod is still ready
	s.wantRevisions("2 1 1")
	s.wantConverged(false)

	s.runFor(3 * time.Minute)
	s.wantRevisions("1 1 1")
}

// With one of the delays, the earlier probe makes the pod ready just when the wrong one arrives.
func TestAWrongProbeDoesNotPassWhileNothingIsProven(t *testing.T) {
	for delay := 200 * time.Millisecond; delay < 600*time.Millisecond; delay += 50 * time.Millisecond {
		s := withProbes(t, 3, appWith("surge: 0, unavailable: 1, "+strings.Replace(probed, rightProbe, wrongProbe, 1)))
		s.people.write(s.machines[0], "fix", patchOf(appKey, fieldProbe, api.Str(rightProbe)))
		s.runFor(delay)
		s.people.write(s.machines[0], "undo", patchOf(appKey, fieldProbe, api.Str(wrongProbe)))
		s.runFor(time.Second)
		s.wantConverged(false)
	}
}

func TestAChangedProbeThatPassesRestartsNothing(t *testing.T) {
	s := withProbes(t, 3, appWith("replicas: 3, surge: 0, unavailable: 1, "+probed))
	s.wantRange(3, 3, patchOf(appKey, "spec.containers.app.probes.readiness.period", `"7s"`))
	s.wantRevisions("2 2 2")
	s.wantConverged(true)
}

func TestAFixReachesAnAppThatIsBrokenEverywhere(t *testing.T) {
	for _, bounds := range []string{"", "surge: 0, unavailable: 1,"} {
		s := newScenario(t, 3, appWith("replicas: 3, "+bounds+plain))
		s.hooks.brokenImage = specs.ImageGood // as if it had lost its database
		s.exitAll(1)

		s.write(s.machines[0], imageEdit("localhost/hello:2"))
		s.runFor(2 * time.Minute)
		s.wantRevisions("2 2 2")
		s.wantConverged(true)
	}
}

// A pod without a machine has the least to lose, but could try nothing.
func TestATrialSkipsAReplicaThatHasNoMachine(t *testing.T) {
	s := newScenario(t, 3, appWith("replicas: 3, surge: 0, unavailable: 1, apart: app, "+plain))
	first := s.pods("default")[0].Results["schedule"].Outputs.String("status.machine")
	s.write(s.machines[0], patchOf(machineKey(first), "lifecycle.target", api.Str(api.TargetDrained)))
	s.write(s.machines[0], peer.Edit{Kind: peer.EditDelete, Key: s.pods("default")[0].Key})
	s.hooks.brokenImage = specs.ImageGood
	s.exitAll(1)

	s.write(s.machines[0], imageEdit("localhost/hello:2"))
	s.runFor(time.Minute)
	s.wantRevisions("2 2 2")
}

func TestARejectedRevisionStaysRejectedOverAStop(t *testing.T) {
	s := newScenario(t, 3, appWith("replicas: 3, "+plain))
	s.write(s.machines[0], imageEdit(specs.ImageMissing))
	s.runFor(4 * time.Minute)
	s.wantRevisions("1 1 1")

	s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetStopped)))
	s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetReady)))
	s.runFor(10 * time.Minute)
	s.wantRevisions("1 1 1")
}

func TestATrialGoesOnAfterAStop(t *testing.T) {
	s := newScenario(t, 3, appWith("replicas: 2, "+plain))
	s.write(s.machines[0], imageEdit(specs.ImageMissing))
	s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetStopped)))
	s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetReady)))
	s.wantRevisions("1 1 2")

	s.write(s.machines[0], imageEdit("localhost/hello:2"))
	s.wantRevisions("3 3")
	s.wantConverged(true)
}

// A person may have stopped the deployment to keep two revisions apart. If the new one fails, the last that has passed is still known.
func TestAnEditDuringAStopStartsFirstAndCanGoBack(t *testing.T) {
	for second, want := range map[string]string{"localhost/hello:2": "2 2", specs.ImageCrash: "1 1"} {
		s := newScenario(t, 3, appWith("replicas: 2, "+plain))
		s.write(s.machines[0], imageEdit(second))
		s.runFor(time.Minute)
		s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetStopped)))
		s.write(s.machines[0], imageEdit(specs.ImageMissing))
		s.write(s.machines[0], patchOf(appKey, "lifecycle.target", api.Str(api.TargetReady)))
		s.wantRevisions("3 3")

		s.runFor(5 * time.Minute)
		s.wantRevisions(want)
	}
}

func TestPodsBeginWithTheNewestRevisionAfterThereWereNone(t *testing.T) {
	s := newScenario(t, 3, appWith(plain))
	s.write(s.machines[0], patchOf(appKey, "spec.replicas", "0"))
	edit := imageEdit(specs.ImageMissing)
	edit.Fields["spec.replicas"] = "2"
	s.write(s.machines[0], edit)
	s.wantRevisions("3 3")
}

func TestARolloutGoesWithoutAnAdditionalPodThatCannotWork(t *testing.T) {
	args := patchOf(appKey, "spec.containers.app.args", api.List("2"))
	for fields, reason := range map[string]string{
		"host: [network], " + plain: "machine's network", hostPort: "host port", "apart: app, " + plain: "spec.apart",
	} {
		for replicas, wantRange := range map[int][2]int{2: {2, 3}, 3: {3, 3}} { // a restart takes no time here
			s := newScenario(t, 3, appWith(fmt.Sprintf("replicas: %d, %s", replicas, fields)))
			if plan := s.planOf(args); strings.Contains(plan, reason) != (replicas == 3) {
				t.Errorf("with %d replicas and %s, the plan says: %s", replicas, fields, plan)
			}

			s.wantRange(wantRange[0], wantRange[1], args)
			s.wantRevisions(strings.Join(slices.Repeat([]string{"2"}, replicas), " "))
		}
	}
}

func TestPodsOverlapOnAVolumeOnlyIfTheyMay(t *testing.T) {
	const mounts = `containers: {app: {image: "localhost/hello:1", mounts: {data: {volume: data, path: /d}}}}`
	for field, most := range map[string]int{"unavailable: 1, ": 1, "shareVolumes: true, ": 2} {
		s := newScenario(t, 3, "{kind: Volume, name: data, spec: {type: directory}}\n---\n"+appWith(field+mounts))
		s.wantRange(1, most, patchOf(appKey, "spec.containers.app.args", api.List("2")))
		s.wantRevisions("2")
	}
}

func TestPodsThatHaveCompletedRunTheNextRevisionOnce(t *testing.T) {
	s := newScenario(t, 3, appWith("replicas: 2, restart: on-failure, "+plain))
	s.exitAll(0)
	s.wantRange(0, 2, patchOf(appKey, "spec.containers.app.args", api.List("2")))
	s.wantRevisions("2 2")
}

// For a moment after a silence, the pods of a machine don't count as ready. They may well serve.
func TestPodsThatReturnFromASilenceChangeOneAtATime(t *testing.T) {
	s := allOnFirst(t, appWith("replicas: 3, surge: 0, unavailable: 1, onLoss: wait, "+plain))
	s.write(s.machines[0], imageEdit("localhost/hello:2"))

	s.net.block(map[int]bool{0: true}, false)
	s.runFor(10 * time.Second)
	s.people.write(s.machines[1], "go back", imageEdit(specs.ImageGood)) // that needs no trial
	s.runFor(time.Second)
	s.net.heal()

	for end := s.now + time.Minute; s.now < end && s.violation == nil; s.runFor(10 * time.Millisecond) {
		pods := s.machines[1].core.List("Pod")
		changing := slices.DeleteFunc(pods, func(p engine.Seen) bool { return !pod.Unconfirmed(p.Object) })
		if len(changing) > 1 {
			t.Fatalf("%d pods change at once", len(changing))
		}
	}
	s.wantRevisions("3 3 3")
}

func TestATrialDoesNotPassToTheOnlyPodWhenItsSpareMachineGoes(t *testing.T) {
	for name, lose := range map[string]func(scenario, *machine){
		"silent":  func(_ scenario, m *machine) { m.cutPower() },
		"drained": func(s scenario, m *machine) { s.write(s.machines[0], drainOf(m)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := allOnFirst(t, appWith(hostPort))
			s.write(s.machines[0], drainOf(s.machines[2]))
			s.write(s.machines[0], imageEdit(specs.ImageMissing))

			lose(s, s.machines[1])
			s.runFor(20 * time.Second)
			s.wantRevisions("1 2")
		})
	}
}
