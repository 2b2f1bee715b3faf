package sim

import (
	"testing"
	"time"

	"starling.dev/starling/peer"
)

func TestAPeerRemembersWhoFellSilentAndCameBack(t *testing.T) {
	s := newScenario(t, 3, web)
	lost, witness := s.machines[2], s.machines[0]
	lost.cutPower()
	s.runFor(5 * time.Minute)
	lost.powered = true
	lost.start()
	s.runFor(time.Minute)

	list, latest := peer.Contacts(witness.core, 0)
	if len(list) != 2 || list[0].Back || !list[1].Back || list[1].Machine != lost.name || list[1].Away != list[1].At.Sub(list[0].At) {
		t.Errorf("the contacts are %+v", list)
	}
	if again, _ := peer.Contacts(witness.core, latest); len(again) > 0 {
		t.Errorf("%+v are returned again", again)
	}
	if own, _ := peer.Contacts(lost.core, 0); len(own) > 0 {
		t.Errorf("the start of a peer has made the contacts %+v", own)
	}
}
