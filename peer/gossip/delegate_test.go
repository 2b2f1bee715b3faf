package gossip

import (
	"testing"

	"github.com/hashicorp/memberlist"
)

func TestAMachineWithOtherProtocolVersionsIsNotListed(t *testing.T) {
	nodes := startNodes(t, 2, nil)
	honest, d := *nodes[1].list.LocalNode(), delegate{nodes[0].Membership}
	if err := d.NotifyAlive(&honest); err != nil {
		t.Fatal(err)
	}

	for i, change := range []func(*memberlist.Node){
		func(n *memberlist.Node) { n.PMin = memberlist.ProtocolVersionMax },
		func(n *memberlist.Node) { n.PMax = memberlist.ProtocolVersionMin },
		func(n *memberlist.Node) { n.PCur = 200 },
		func(n *memberlist.Node) { n.DMin = 1 },
		func(n *memberlist.Node) { n.DCur = 1 },
	} {
		liar := honest
		if change(&liar); d.NotifyAlive(&liar) == nil {
			t.Errorf("change %d is accepted", i)
		}
	}
}
