package sim

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
)

func TestAPodThatHasLostItsOnlyMachineDoesNotServe(t *testing.T) {
	s := newScenario(t, 3, appWith("require: {node.hostname: m3}, "+webContainers))
	s.machines[2].cutPower()
	s.runFor(2 * time.Minute)
	says(t, s.why(s.machines[0], "deployment/app"), "no machine fits", "!pods serve", "!still serves")
}

func TestARunThatMeetsItsDeadlineSaysWhyItNeverStarted(t *testing.T) {
	for spec, cause := range map[string]string{
		`containers: {app: {image: "localhost/missing:1"}}`: "localhost/missing:1 is not on",
		"require: {gpu: large}, " + plain:                   "gpu",
		"dependsOn: [deployment/absent], " + plain:          "deployment/absent",
	} {
		s := newScenario(t, 3, "{kind: Job, name: j, spec: {deadline: 20s, "+spec+"}}")
		s.runFor(time.Minute)
		says(t, s.why(s.machines[0], "job/j"), "within its deadline", "never started", cause, "!raise spec.deadline")
		if pods := s.pods("default"); len(pods) > 0 {
			t.Errorf("%s has outlasted the deadline", pods[0].Key)
		}
	}
}

func TestADeadlineThatAnEditBringsEndsAStuckRun(t *testing.T) {
	s := newScenario(t, 3, `{kind: Job, name: j, spec: {containers: {app: {image: "localhost/missing:1"}}}}`)
	s.runFor(10 * time.Minute)
	s.apply(s.machines[0], "{kind: Job, name: j, spec: {deadline: 5m, "+plain+"}}")
	if len(s.hosts()) != 1 {
		t.Errorf("the next run has not started:\n%s", s.why(s.machines[0], "job/j"))
	}
}

func TestARestoreSaysThatItCannotGoOnOnceItsAppWasMadeAgain(t *testing.T) {
	s := newShop(t, 1)
	app, at := api.Key{Kind: "Deployment", Namespace: "default", Name: "app"}, s.machines[0]
	away := s.hosts()[len(s.hosts())-1]
	away.kill() // its pods hold the restore up
	s.rollBack("one")
	s.write(at, peer.Edit{Kind: peer.EditDelete, Key: app})
	s.apply(at, appWith(plain))

	away.start()
	s.runFor(time.Minute)
	says(t, s.why(at, "volume/db-0-data"), "blocked", "deployment/app no longer takes part", "peer volume cancel")
}
