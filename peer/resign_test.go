package peer

import (
	"slices"
	"testing"
	"time"
)

func TestVotersThatLeaveAtOnceLeaveAMajority(t *testing.T) {
	for _, machines := range []int{2, 3, 5, 7} {
		c := newCluster(t, machines)
		c.run(30 * time.Second)
		var leaving []int
		for _, n := range c.cores[1:] {
			n.core.Step(c.now, Resign{Lasts: time.Minute})
			leaving = append(leaving, n.i)
		}

		c.run(20 * time.Second)
		c.cutOff(leaving...)
		if _, names := c.voters(1); !slices.Equal(names, []string{"m1"}) || !c.choose(1, "durable/x") {
			t.Errorf("of %d machines, the voters are %v; want m1 to decide alone", machines, names)
		}
	}
}

func TestTheLastVoterKeepsItsSeatAndTheOthersReturnIfTheyStay(t *testing.T) {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	for _, n := range c.cores {
		n.core.Step(c.now, Resign{Lasts: time.Minute})
	}

	c.run(30 * time.Second)
	if _, names := c.voters(1); len(names) != 1 {
		t.Errorf("the voters are %v, want one", names)
	}
	c.run(time.Minute)
	if _, names := c.voters(1); len(names) != 3 {
		t.Errorf("the voters are %v after the resignations have ended, want three", names)
	}
}

func TestAVoterKeepsItsSeatWhileTheOthersHaveNoMajority(t *testing.T) {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	c.cutOff(c.cores[2].i)
	c.run(30 * time.Second)
	c.cores[0].core.Step(c.now, Resign{Lasts: time.Minute})

	c.run(30 * time.Second)
	if _, names := c.voters(1); len(names) != 3 || !c.choose(1, "durable/x") {
		t.Errorf("the voters are %v, want all three, and a majority", names)
	}
}
