package peer

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// TestRegistersOfEndedLeasesGo shows that voters delete the registers of ended leases, so that
// there is always room for new ones.
func TestRegistersOfEndedLeasesGo(t *testing.T) {
	c := newCluster(t, 3)
	c.run(20 * time.Second)
	const some = wire.MaxRegisters / 8
	for i := range 3 * some {
		c.propose(1, fmt.Sprintf("lease/pod-%d", i))
		if i%some == 0 {
			c.run(30 * time.Second)
		}
	}
	c.run(time.Minute)
	for _, n := range c.cores {
		have := 0
		for key := range n.local {
			have += strings.Count(key, "register/")
		}
		if have > some {
			t.Errorf("%s keeps %d registers, want %d at most", n.core.turn.Self.Name, have, some)
		}
	}
	if !c.choose(1, "lease/one more") {
		t.Error("the next pod gets no lease")
	}
}

// TestVotersKeepTheLatestTickets shows that tickets outlast changes of the voters, and still don't fill the registers.
func TestVotersKeepTheLatestTickets(t *testing.T) {
	c := newCluster(t, 3)
	c.run(20 * time.Second)
	const some = wire.MaxRegisters / 16
	for i := range 5 * some {
		c.propose(1, fmt.Sprint("ticket/", i))
		if i%(some/2) == 0 {
			c.run(20 * time.Second)
		}
	}
	c.run(30 * time.Second)
	c.remove(1, 3)
	c.cutOff(3)
	c.run(30 * time.Second)

	for _, n := range c.cores[:2] {
		have := 0
		for key := range n.local {
			have += strings.Count(key, "register/ticket/")
		}
		if n.local[fmt.Sprint("register/ticket/", 4*some)] == nil || have > 4*some {
			t.Errorf("%s keeps %d tickets, want the latest %d, and %d at most", n.core.turn.Self.Name, have, some, 4*some)
		}
	}
}

// TestLeaseIsGivenBackWithTheNeedForIt shows that a machine releases the lease when an edit changes
// spec.onLoss from failover to replace.
func TestLeaseIsGivenBackWithTheNeedForIt(t *testing.T) {
	c := newCluster(t, 1)
	c.run(5 * time.Second)
	if a := c.write(1, pod(t, "web", "  onLoss: failover\n  containers: {app: {image: localhost/hello:1}}\n")); a.Err != nil {
		t.Fatal(a.Err)
	}
	holder := func() (id crdt.MachineID) {
		copy(id[:], c.cores[0].lease())
		return id
	}
	if holder() != c.cores[0].core.turn.Self.ID {
		t.Fatal("the machine holds no lease")
	}
	c.write(1, Edit{Kind: EditPatch, Key: api.Key{Kind: "Pod", Namespace: "default", Name: "web"}, Fields: api.Fields{"spec.onLoss": api.Str(podkind.LossReplace)}})
	if !holder().IsZero() {
		t.Error("the pod needs no lease any more, and its machine still holds one")
	}
}

// TestCountersAreNotUsedUp shows that a machine can't block a lease, or the choice of the next
// voters, with ever higher ballots.
func TestCountersAreNotUsedUp(t *testing.T) {
	for _, machines := range []int{3, 4, 5} {
		for raised := 1; raised < machines; raised++ {
			t.Run(fmt.Sprintf("%d of %d", raised, machines), func(t *testing.T) {
				c := newCluster(t, machines)
				c.run(30 * time.Second)
				bad := c.cores[machines-1].core.turn.Self.ID
				for _, n := range c.cores[:raised] {
					for i := range uint64(100) {
						high := quorum.Ballot{Epoch: n.core.Voters().Epoch, Counter: (i + 1) << 32, Machine: bad, Nonce: 1}
						for _, key := range []string{"lease/web", "voters"} {
							n.core.Step(c.now, Received{From: bad, Message: wire.Propose{Key: key, Request: quorum.Request{Ballot: high}}})
						}
						high.Counter = 1<<62 - i - 1
						n.core.Step(c.now, Received{From: bad, Message: wire.Propose{Key: "voters", Request: quorum.Request{Ballot: high}}})
					}
				}
				c.cutOff(machines)
				c.remove(1, machines)
				c.run(time.Minute)
				if _, names := c.voters(1); len(names) != machines-1 || !c.choose(1, "lease/web") {
					t.Errorf("the voters are %v, and nobody can get the lease of that pod any more", names)
				}
			})
		}
	}
}

// TestExaggeratedPromiseEndsNoLease shows that a voter can't end the lease of another machine by
// claiming that it promised the highest ballot.
func TestExaggeratedPromiseEndsNoLease(t *testing.T) {
	for _, high := range []quorum.Ballot{{Epoch: 1 << 63}, {Counter: 1<<62 - 1}, {Counter: 1<<64 - 1}} {
		c := newCluster(t, 3)
		c.run(20 * time.Second)
		c.write(1, pod(t, "web", "  onLoss: failover\n  containers: {app: {image: localhost/hello:1}}\n"))
		c.run(5 * time.Second)
		at := slices.IndexFunc(c.cores, func(n *node) bool { return n.core.turn.Self.Name == c.status(1, "web").String("status.machine") })
		liar := c.cores[(at+1)%3] // it answers first
		c.tamper = func(from *node, m wire.Message) wire.Message {
			if a, ok := m.(wire.Answered); ok && from == liar {
				a.Reply = quorum.Reply{Phase: a.Reply.Phase, Ballot: a.Reply.Ballot, Promised: high}
				a.Reply.Promised.Epoch = max(high.Epoch, a.Reply.Ballot.Epoch)
				return a
			}
			return m
		}
		c.run(time.Minute)
		before := c.cores[at].lease()
		c.run(time.Minute)
		if after := c.cores[at].lease(); after == before {
			t.Errorf("the lease is not renewed after a promise of %+v", high)
		}
	}
}

// lease returns the voter's register of the only lease.
func (n *node) lease() (value string) {
	for key, raw := range n.local {
		if strings.HasPrefix(key, "register/lease/") {
			value = string((&wire.Reader{Rest: raw}).Acceptor().Value)
		}
	}
	return value
}

// TestExaggeratedCopyBlocksNoRegister shows that a voter can't block a register by passing a high
// ballot to the next voters, nor the choice of the voters after them by passing a set that they refuse.
func TestExaggeratedCopyBlocksNoRegister(t *testing.T) {
	c := newCluster(t, 5)
	c.run(30 * time.Second)
	if !c.choose(1, "lease/web") {
		t.Fatal("there is no quorum to begin with")
	}
	epoch, _ := c.voters(1)
	high := quorum.Ballot{Epoch: epoch + 1, Counter: 1<<62 - 1}
	c.tamper = func(from *node, m wire.Message) wire.Message {
		if a, ok := m.(wire.Copy); ok && from.i == 4 {
			for i := range a.Registers {
				a.Registers[i].Acceptor = quorum.Acceptor{Promised: high, Accepted: high}
			}
			next := wire.AppendBytes(wire.AppendBytes(nil, identity.VoterSet{Epoch: epoch + 2, Previous: a.Set}.Encode()), nil)
			a.Registers = append(a.Registers, wire.Register{Key: "voters", Acceptor: quorum.Acceptor{Promised: high, Accepted: high, Value: next}})
			return a
		}
		return m
	}
	c.remove(1, 5)
	c.cutOff(5)
	c.run(30 * time.Second)
	if !c.choose(1, "lease/web") {
		t.Error("the register can't be changed any more")
	}
	c.remove(1, 4)
	c.cutOff(4)
	c.run(30 * time.Second)
	if _, names := c.voters(1); len(names) != 3 {
		t.Errorf("the voters are %v, want three", names)
	}
}
