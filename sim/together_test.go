package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	machinekind "starling.dev/starling/kinds/machine"
	"starling.dev/starling/peer"
)

// wantTogether checks that some pods run, all on one machine, and returns that.
func (s scenario) wantTogether(pods int) *machine {
	s.t.Helper()
	s.wantPodsOn(pods, s.machines...)
	if len(s.hosts()) == 0 {
		s.t.FailNow()
	}
	s.wantPodsOn(pods, s.hosts()[0])
	return s.hosts()[0]
}

func TestTheReplicasOfAWriterOfADirectoryRunTogether(t *testing.T) {
	s := allOnFirst(t, appWith(tied))
	m1, m2 := s.machines[0], s.machines[1]
	s.write(m2, patchOf(appKey, "spec.replicas", "2"))
	s.wantPodsOn(2, m1)

	s.write(m2, drainOf(m1))
	s.write(m2, patchOf(appKey, "spec.replicas", "3"))
	s.wantPodsOn(0)
	s.wantDrained(m1)

	s.write(m2, patchOf(machineKey("m1"), machinekind.FieldEvict, "true"))
	if s.wantTogether(3) == m1 {
		t.Error("the pods have not left m1")
	}

	newScenario(t, 3, appWith("replicas: 3, "+tied)).wantTogether(3)
}

func TestWritersThatAskForSeveralMachinesGetThem(t *testing.T) {
	s := allOnFirst(t, appWith("apart: app, "+tied))
	s.write(s.machines[1], patchOf(appKey, "spec.replicas", "3"))
	s.wantPodsOn(3, s.machines...)
}

func TestARolloutKeepsAWriterWithItsDirectory(t *testing.T) {
	withPort := strings.Replace(tied, "mounts:", "ports: {http: 80}, hostPorts: {http: 8080}, mounts:", 1)
	for _, text := range []string{tied, withPort} {
		s := allOnFirst(t, appWith("surge: 1, "+text))
		m1 := s.machines[0]
		s.people.write(m1, "edit", patchOf(appKey, "spec.containers.app.env.A", api.Str("1")))
		for end := s.now + time.Minute; s.now < end; s.runFor(10 * time.Millisecond) {
			if slices.ContainsFunc(s.hosts(), func(m *machine) bool { return m != m1 }) {
				t.Fatal("a pod of the rollout runs without the files of m1")
			}
		}

		s.wantPodsOn(1, m1)
		if pods := m1.core.List("Pod"); len(pods) != 1 || !pods[0].Object.Fields.Has("spec.containers.app.env.A") {
			t.Errorf("the rollout has not finished: %s", s.why(m1, "deployment/app"))
		}
	}
}

func TestAWriterWaitsForTheLostMachineOfItsDirectory(t *testing.T) {
	s := allOnFirst(t, appWith(tied))
	m1, m2 := s.machines[0], s.machines[1]
	m1.cutPower()
	s.runFor(10 * time.Minute)
	s.write(m2, patchOf(appKey, "spec.replicas", "2"))
	s.wantPodsOn(0)

	m1.start()
	s.wantPodsOn(2, m1)
}

func TestADeletedWriterReturnsToItsDirectory(t *testing.T) {
	s := allOnFirst(t, appWith(tied))
	m1 := s.machines[0]
	for range 4 {
		s.write(m1, peer.Edit{Kind: peer.EditDelete, Key: appKey})
		s.wantPodsOn(0)
		s.apply(m1, appWith(tied))
		s.wantPodsOn(1, m1)
	}
}
