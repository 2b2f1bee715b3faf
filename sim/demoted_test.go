package sim

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/peer"
)

// twoOfThreeDemoted has three voters. The last one is off, and the other two have been demoted at the same time.
func twoOfThreeDemoted(t *testing.T) (s scenario, demoted []*machine, manager *machine) {
	for seed := range uint64(20) { // the seed decides about the rank of m3
		s = scenarioOf(t, Config{Seed: seed, Peers: 4, Duration: time.Minute, Calm: true, Members: true})
		if s.runFor(time.Minute); len(s.machines[0].core.Voters().Seats) == 3 {
			break
		}
	}

	demoted, manager = s.machines[:2], s.machines[2]
	manager.cutPower()
	for _, m := range demoted {
		m.post(peer.Demote{})
	}
	s.runFor(10 * time.Second)
	if core := demoted[0].core; len(core.Voters().Seats) != 3 || len(core.Trust().Managers()) != 1 {
		t.Fatalf("there are %d voters and %d managers", len(core.Voters().Seats), len(core.Trust().Managers()))
	}
	return s, demoted, manager
}

func (s scenario) wantOnlyVoter(m *machine) {
	s.t.Helper()
	s.runFor(time.Minute)
	if voters := m.core.Voters().Machines(); s.violation != nil || len(voters) != 1 || !slices.Contains(voters, m.id) {
		s.t.Errorf("the voters are %v (%v)", voters, s.violation)
	}
}

func TestAnAbsentMemberLosesItsSeatFirst(t *testing.T) {
	for absent := range 2 {
		s, demoted, manager := twoOfThreeDemoted(t)
		demoted[absent].cutPower()
		s.runFor(time.Minute)
		manager.start()
		s.wantOnlyVoter(manager)
	}
}

func TestTheLastManagerRegainsItsSeatAmongMembers(t *testing.T) {
	s, _, manager := twoOfThreeDemoted(t)
	manager.unsound = true
	manager.start()
	s.wantOnlyVoter(manager)
}
