package peer

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/netstack"
	"starling.dev/starling/peer/wire"
)

// pushAtOnce delivers batches to a node within one turn.
func (c *cluster) pushAtOnce(to *node, batches []crdt.Batch) {
	push := wire.Push{Last: true}
	for _, b := range batches {
		push.Batches = append(push.Batches, b.Encode())
	}
	to.core.Step(c.now, Received{From: c.cores[0].core.turn.Self.ID, Message: push})
	c.run(time.Second)
}

// A newcomer reads the logs in any order. This one takes the pod for gone while it learns of its successor, and then of its machine.
func TestANewcomerRoutesToAPodThatWasCreatedAgainAndHasMoved(t *testing.T) {
	c := newCluster(t, 3)
	first, late, newcomer := c.cores[0], c.cores[1], c.cores[2]
	c.cutOff(3)
	c.run(20 * time.Second)
	for k := 0; first.local[AuthKey(k)] != nil; k++ {
		newcomer.local[AuthKey(k)] = first.local[AuthKey(k)]
	}
	c.restart(3)

	creation := slices.DeleteFunc(slices.Clone(late.batch), func(b crdt.Batch) bool { return b.Actor != ownLog(late.core) })
	isCreation := func(b crdt.Batch) bool { return b.Actor == creation[0].Actor }
	late.high, late.witness = crdt.HighWater{}, crdt.HighWater{} // so it begins a new log
	c.restart(2)
	c.run(10 * time.Second)

	on := func(machine string) Edit { return pod(t, "web", hello+"  require: {node.hostname: "+machine+"}\n") }
	c.write(1, on("m1"))
	c.write(1, Edit{Kind: EditDelete, Key: on("m1").Key})
	known := len(first.batch)
	c.pushAtOnce(newcomer, slices.DeleteFunc(slices.Clone(first.batch), isCreation))

	c.write(1, on("m1"))
	c.write(1, on("m2"))
	c.pushAtOnce(newcomer, slices.Concat(first.batch[known:], creation))
	c.mend()
	c.run(10 * time.Second)

	address := netip.MustParseAddr(c.status(3, "web").String("status.address"))
	isRoute := func(r netstack.MachineRoute) bool {
		return r.Prefix == netip.PrefixFrom(address, 128) && r.Machine == "m2"
	}
	if routes := newcomer.host.routes.Routes; !slices.ContainsFunc(routes, isRoute) {
		t.Errorf("the newcomer has the routes %v, want one to %s on m2", routes, address)
	}
}
