package sim

import (
	"testing"
	"time"

	"starling.dev/starling/lifecycle"
)

// `peer leave` gives up once a drain has been blocked for a minute.
func TestADatabaseThatWaitsForItsAppDoesNotBlockADrain(t *testing.T) {
	s := allOnFirst(t, workload("Pod", "db", stateful)+workload("Pod", "app", "dependsOn: [pod/db], stop: {grace: 5m}, "+plain))
	m1 := s.machines[0]
	s.people.write(m1, "edit", drainOf(m1))

	var stop *action
	for end := s.now + time.Minute; stop == nil && s.now < end; s.runFor(time.Millisecond) {
		for _, a := range m1.actions { // the order has no effect
			if a.Undo && a.Step.Name == "container" && isNamed(a.Inputs.Key.Name, "app") {
				stop, a.over = a, true // it uses its grace
			}
		}
	}
	if stop == nil {
		t.Fatal("the app does not stop")
	}

	for began := s.now; s.now < began+4*time.Minute; s.runFor(time.Second) {
		if seen, _ := m1.core.See(machineKey(m1.name)); seen.Eval.Verdict != lifecycle.Progressing {
			t.Fatalf("%s into a grace of 5m, the drain is %s; want progressing\n%s", s.now-began, seen.Eval.Verdict, s.why(m1, "machine/m1"))
		}
	}
}
