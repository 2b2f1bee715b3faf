package peer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// voters returns the voter set that a node knows, by name.
func (c *cluster) voters(i int) (epoch uint64, names []string) {
	set := c.cores[i-1].core.Voters()
	for _, id := range set.Machines() {
		names = append(names, c.cores[i-1].core.turn.Trust.NameOf(id))
	}
	slices.Sort(names)
	return set.Epoch, names
}

// cutOff separates nodes from all others.
func (c *cluster) cutOff(nodes ...int) {
	for _, a := range c.cores {
		for _, b := range c.cores {
			if slices.Contains(nodes, a.i) != slices.Contains(nodes, b.i) {
				c.cut[[2]int{a.i, b.i}] = true
			}
		}
	}
	c.connect()
}

func (c *cluster) mend() {
	clear(c.cut)
	c.connect()
}

// remove removes machines from the cluster at one node.
func (c *cluster) remove(at int, gone ...int) {
	c.t.Helper()
	n := c.cores[at-1]
	for _, g := range gone {
		id := c.cores[g-1].core.turn.Self.ID
		n.core.Step(c.now, Manage{Request: 9, Do: func(log *identity.Log, now time.Time) error {
			_, err := log.RemoveMachine(n.key, identity.ClockAt(now), identity.Remove{Machine: id, Cut: crdt.Heads{}})
			return err
		}})
	}
}

// restart restarts a node from its disk.
func (c *cluster) restart(i int) {
	n := c.cores[i-1]
	var records [][]byte
	for k := 0; n.local[AuthKey(k)] != nil; k++ {
		records = append(records, n.local[AuthKey(k)])
	}
	c.boot(n, records, n.core.turn.Trust.Genesis())
	c.connect()
}

func TestVotersGrowAndArePublished(t *testing.T) {
	c := newCluster(t, 9)
	c.run(30 * time.Second)
	epoch, names := c.voters(9)
	if len(names) != identity.MaxVoters {
		t.Fatalf("voters %v in epoch %d, want %d of them", names, epoch, identity.MaxVoters)
	}
	for _, n := range c.cores {
		if got := n.core.Voters(); got.Epoch != epoch || got.ID() != n.core.Trust().Voters().ID() {
			t.Errorf("%s goes by epoch %d, and %d is published; want %d", n.core.turn.Self.Name, got.Epoch, n.core.Trust().Voters().Epoch, epoch)
		}
	}
}

func TestRemovedVoterIsReplaced(t *testing.T) {
	c := newCluster(t, 8)
	c.run(30 * time.Second)
	_, before := c.voters(1)
	gone := int(before[2][1] - '0')
	c.cutOff(gone)
	c.remove(gone%8+1, gone)
	c.run(30 * time.Second)
	_, after := c.voters(gone%8 + 1)
	if len(after) != identity.MaxVoters || slices.Contains(after, before[2]) {
		t.Errorf("voters %v, want seven without %s", after, before[2])
	}
}

// TestMinorityStaysOne shows that two of five voters can't decide, even after removing the others.
func TestMinorityStaysOne(t *testing.T) {
	c := newCluster(t, 5)
	c.run(20 * time.Second)
	epoch, names := c.voters(1)
	if len(names) != 5 {
		t.Fatalf("voters %v, want five", names)
	}
	c.cutOff(1, 2)
	c.remove(1, 3, 4, 5)
	c.run(40 * time.Second)
	for _, i := range []int{1, 2} {
		if e, names := c.voters(i); e != epoch || len(names) != 5 {
			t.Errorf("m%d has voters %v in epoch %d, want the five of %d", i, names, e, epoch)
		}
	}
}

// TestHalfOfTwoContinues shows that one of two voters decides alone once the other is removed.
func TestHalfOfTwoContinues(t *testing.T) {
	c := newCluster(t, 2)
	c.run(10 * time.Second)
	if _, names := c.voters(1); len(names) != 2 {
		t.Fatalf("voters %v, want two", names)
	}
	c.cutOff(2)
	c.run(20 * time.Second)
	if _, names := c.voters(1); len(names) != 2 {
		t.Fatalf("voters %v before anybody said that m2 is gone", names)
	}
	c.remove(1, 2)
	c.run(10 * time.Second)
	if _, names := c.voters(1); !slices.Equal(names, []string{"m1"}) {
		t.Errorf("voters %v, want m1 alone", names)
	}
}

// TestLostDiskHasNoVote shows that a voter with an empty disk can't vote until the others have
// given it a new seat.
func TestLostDiskHasNoVote(t *testing.T) {
	c := newCluster(t, 3)
	c.run(10 * time.Second)
	epoch, _ := c.voters(1)
	n := c.cores[2]
	c.cutOff(3)
	maps.DeleteFunc(n.local, func(key string, _ []byte) bool { return !strings.HasPrefix(key, AuthPrefix) })
	c.restart(3)
	if c.votes(n, epoch) {
		t.Fatal("it votes from an empty disk")
	}
	c.mend()
	c.run(20 * time.Second)
	later, names := c.voters(1)
	if later <= epoch || len(names) != 3 || !c.votes(n, later) {
		t.Errorf("epoch %d with %v; m3 votes: %v; want a later one than %d with m3 in it", later, names, c.votes(n, later), epoch)
	}
}

// TestOldestCopyBeginsNothing restores the first machine's disk from before its first vote. The
// machine must not take that for a new cluster, not even at a second start.
func TestOldestCopyBeginsNothing(t *testing.T) {
	c := newCluster(t, 2)
	n := c.cores[0]
	n.unsound = true
	for range 2 {
		c.restart(1)
		c.turn(n)
		if c.votes(n, 1) {
			t.Fatalf("a disk that may have forgotten what it promised votes (sound: %v)", !n.unsound)
		}
		n.unsound = false
	}
}

// TestVoterRemembers shows that a promise survives a restart.
func TestVoterRemembers(t *testing.T) {
	c := newCluster(t, 3)
	c.run(10 * time.Second)
	n, asker := c.cores[1], c.cores[0].core.turn.Self.ID
	epoch, _ := c.voters(2)
	high := quorum.Ballot{Epoch: epoch, Counter: 1000, Machine: asker, Nonce: 1}
	n.core.receive(asker, wire.Propose{Key: "test", Request: quorum.Request{Phase: quorum.Prepare, Ballot: high}})
	c.turn(n)
	c.restart(2)
	low := high
	low.Counter = 999
	answer, ok := c.reply(n, asker, wire.Propose{Key: "test", Request: quorum.Request{Phase: quorum.Accept, Ballot: low, Value: []byte("x")}}).(wire.Answered)
	if !ok || answer.Reply.OK || answer.Reply.Promised != high {
		t.Errorf("got %+v (voting: %v), want a refusal that names the ballot %+v", answer.Reply, ok, high)
	}
}

// reply returns a node's answer to a message, or nil. The message comes from another machine.
func (c *cluster) reply(n *node, from crdt.MachineID, m wire.Message) (answer wire.Message) {
	before := len(n.core.turn.Out.Send)
	n.core.receive(from, m)
	for _, e := range n.core.turn.Out.Send[before:] {
		answer = e.Message
	}
	n.core.turn.Out.Send = n.core.turn.Out.Send[:before]
	return answer
}

// votes reports whether a node has a vote in an epoch.
func (c *cluster) votes(n *node, epoch uint64) bool {
	_, ok := c.reply(n, crdt.MachineID{1}, wire.Ask{Epoch: epoch}).(wire.Vote)
	return ok
}

// propose changes a register among the voters that a node reaches, and reports whether the change
// was chosen.
func (c *cluster) propose(i int, key string) bool {
	set, asker := c.cores[i-1].core.Voters(), crdt.MachineID{1}
	c.ballots++
	r := quorum.NewRound(quorum.Ballot{Epoch: set.Epoch, Counter: c.ballots, Machine: asker, Nonce: 1}, set.Machines(),
		c.cores[i-1].core.Trust().Majority(set), func([]byte) ([]byte, error) { return []byte("x"), nil })
	for next := true; next; {
		next = false
		request := r.Request()
		for _, voter := range c.cores {
			if c.cut[[2]int{i, voter.i}] {
				continue
			}
			a, ok := c.reply(voter, asker, wire.Propose{Key: key, Request: request}).(wire.Answered)
			next = ok && r.Take(voter.core.turn.Self.ID, a.Reply) || next
		}
	}
	return r.State() == quorum.Chosen
}

// choose proposes, and then lets some time pass.
func (c *cluster) choose(i int, key string) bool {
	c.t.Helper()
	chosen := c.propose(i, key)
	c.run(4 * time.Second)
	return chosen
}

// TestQuorumComesBack restarts so many machines from damaged disks that the others are no majority.
// Since all machines are up, the quorum recovers without help.
func TestQuorumComesBack(t *testing.T) {
	for _, tt := range []struct{ machines, damaged int }{{1, 1}, {2, 1}, {2, 2}, {3, 2}, {3, 3}} {
		t.Run(fmt.Sprintf("%d of %d", tt.damaged, tt.machines), func(t *testing.T) {
			c := newCluster(t, tt.machines)
			c.run(20 * time.Second)
			if !c.choose(1, "before") {
				t.Fatal("there is no quorum to begin with")
			}
			for i := 1; i <= tt.damaged; i++ {
				c.cores[i-1].unsound = true
				c.restart(i)
				c.cores[i-1].unsound = false
			}
			if c.choose(tt.machines, "early") {
				t.Error("a register was changed before every lease had ended")
			}
			c.run(2 * time.Minute)
			if _, names := c.voters(1); len(names) != tt.machines || !c.choose(tt.machines, "after") {
				t.Errorf("two minutes later the voters are %v, and no register can be changed", names)
			}
		})
	}
}

// resetVoters makes a member reset the quorum.
func (c *cluster) resetVoters(i int) {
	n := c.cores[i-1]
	n.core.Step(c.now, Manage{Request: 9, Do: func(log *identity.Log, now time.Time) error {
		return log.ResetVoters(n.key, identity.ClockAt(now), n.core.Seat().Token)
	}})
	c.run(time.Second)
}

// TestOneMemberTakesNoQuorum shows that a member that resets the voters changes nothing while there
// is a quorum, and that its removal does not harm the quorum.
func TestOneMemberTakesNoQuorum(t *testing.T) {
	c := newCluster(t, 5)
	c.run(30 * time.Second)
	_, before := c.voters(1)
	for range 3 {
		c.resetVoters(5)
		if _, names := c.voters(1); !slices.Equal(names, before) {
			t.Fatalf("voters %v, want %v", names, before)
		}
	}
	c.run(time.Minute)
	if _, names := c.voters(1); !slices.Equal(names, before) || !c.choose(1, "beside it") {
		t.Errorf("voters %v, want %v, who decide", names, before)
	}
	c.cutOff(5)
	c.remove(1, 5)
	c.run(time.Minute)
	if _, names := c.voters(1); !slices.Equal(names, before[:4]) || !c.choose(1, "without it") {
		t.Errorf("voters %v, want %v, who decide", names, before[:4])
	}
}

// TestLateVoterVoidsAReset shows that a voter that missed a change of the voters adopts it although a
// reset follows. Only together with that voter can the others choose the set that voids the reset.
func TestLateVoterVoidsAReset(t *testing.T) {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	first, before := c.voters(1)
	c.cutOff(3)
	c.resetVoters(1)
	c.run(10 * time.Second)
	if epoch, _ := c.voters(1); epoch != first+1 {
		t.Fatalf("the voters are in epoch %d, want %d", epoch, first+1)
	}
	c.mend()
	c.cutOff(2)
	c.resetVoters(1)
	c.run(time.Minute)
	for _, i := range []int{1, 3} {
		if epoch, names := c.voters(i); epoch != first+2 || !slices.Equal(names, before) {
			t.Errorf("m%d has the voters %v in epoch %d, want %v in epoch %d", i, names, epoch, before, first+2)
		}
	}
}

// TestVotersAcceptOneFairChange shows that voters accept a proposed set only if it differs by at
// most one machine, which was removed, resigned or requested its seat.
func TestVotersAcceptOneFairChange(t *testing.T) {
	c := newCluster(t, 4)
	c.run(30 * time.Second)
	set, m := c.cores[0].core.Voters(), func(i int) crdt.MachineID { return c.cores[i-1].core.turn.Self.ID }
	seat := identity.Seat{Machine: m(2), Token: 5}
	sign := func(by int) []byte {
		return identity.SignSeat(c.cores[by-1].key, c.cores[0].core.turn.Trust.Cluster(), set.ID(), seat.Token)
	}
	resign := func(by int, after crdt.ID) []byte {
		return identity.SignResignation(c.cores[by-1].key, c.cores[0].core.turn.Trust.Cluster(), after)
	}
	ballot := quorum.Ballot{Epoch: set.Epoch, Counter: 1000, Machine: m(2), Nonce: 1}
	for name, tt := range map[string]struct {
		next      identity.VoterSet
		signature []byte
		want      bool
	}{
		"the same voters":            {set.Next(), nil, true},
		"a new seat, asked for":      {set.With(seat), sign(2), true},
		"a new seat, not asked for":  {set.With(seat), sign(3), false},
		"without a member":           {set.Without(m(2)), nil, false},
		"without one that resigns":   {set.Without(m(2)), resign(2, set.ID()), true},
		"resigned by another":        {set.Without(m(3)), resign(2, set.ID()), false},
		"resigned from an older set": {set.Without(m(2)), resign(2, set.Previous), false},
		"one that skips an epoch":    {set.Next().Next(), nil, false},
		"with a machine of no voter": {set.With(identity.Seat{Machine: crdt.MachineID{1}, Token: 1}), nil, false},
	} {
		ballot.Counter++
		accept := quorum.Request{Phase: quorum.Accept, Ballot: ballot, Value: wire.AppendBytes(wire.AppendBytes(nil, tt.next.Encode()), tt.signature)}
		a, ok := c.reply(c.cores[0], m(2), wire.Propose{Key: "voters", Request: accept}).(wire.Answered)
		if got := ok && a.Reply.OK; got != tt.want {
			t.Errorf("%s: accepted %v, want %v", name, got, tt.want)
		}
	}
}
