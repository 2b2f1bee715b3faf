package mesh

import (
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/gossip"
)

func TestAReleaseIsFetchedFromAManagerFirst(t *testing.T) {
	machines, manager := make([]gossip.Member, 100), crdt.MachineID{42}
	for i := range machines {
		machines[i].ID = crdt.MachineID{byte(i)}
	}

	got := managersFirst(machines, func(id crdt.MachineID) bool { return id == manager })
	if len(got) != len(machines) || got[0].ID != manager {
		t.Errorf("%s is the first of %d sources", got[0].ID, len(got))
	}
}
