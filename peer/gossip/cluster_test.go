package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

// cut partitions the machines. Only machines on the same side reach each other.
type cut struct {
	mu    sync.Mutex
	sides map[crdt.MachineID]int
}

func (c *cut) set(sides map[crdt.MachineID]int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sides = sides
}

func (c *cut) filter(from crdt.MachineID) func(to crdt.MachineID) bool {
	return func(to crdt.MachineID) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.sides[from] == c.sides[to]
	}
}

func startMachines(t testing.TB, count int, c *cut, streams StreamTiming, timing Timing) []*node {
	t.Helper()
	var all []*node
	for i := 1; i <= count; i++ {
		all = append(all, startMachine(t, i, everyone, streams, c.filter(keyID(i)), func(cfg *MembershipConfig) {
			cfg.Timing = timing
			if len(all) > 0 {
				cfg.Known = []Known{all[0].row()}
			}
		}))
	}
	for _, m := range all {
		m.waitOthers(t, all, true)
		m.connect()
	}
	return all
}

func (n *node) waitOthers(t testing.TB, others []*node, alive bool) {
	t.Helper()
	for _, other := range others {
		if other != n {
			n.waitAlive(t, other.cfg.Self.ID, alive)
		}
	}
}

func (n *node) connect() { n.stream.SetPeers(View(n.cfg.Self.ID, n.Members(), ViewSize, 0)) }

func (n *node) waitConnected(t testing.TB, others []*node, want bool) {
	t.Helper()
	for _, other := range others {
		if other != n {
			n.stream.waitUp(t, other.cfg.Self.ID, want)
		}
	}
}

func TestSplitAndMerge(t *testing.T) {
	c := &cut{}
	all := startMachines(t, 5, c, fastStreams(), fast())
	for _, m := range all {
		m.waitConnected(t, all, true)
	}
	minority, majority := all[:2], all[2:]
	sides := map[crdt.MachineID]int{}
	for _, m := range minority {
		sides[m.cfg.Self.ID] = 1
	}
	c.set(sides)
	for _, m := range minority {
		m.waitOthers(t, majority, false)
		m.waitConnected(t, majority, false)
		m.waitOthers(t, minority, true)
	}
	for _, m := range majority {
		m.waitOthers(t, minority, false)
		m.waitConnected(t, minority, false)
		m.waitOthers(t, majority, true)
	}
	c.set(nil)
	for _, m := range all {
		m.waitOthers(t, all, true)
		m.connect()
	}
	for _, m := range all {
		m.waitConnected(t, all, true)
	}
	if err := all[0].stream.Send(keyID(5), []byte("across")); err != nil {
		t.Fatal(err)
	}
	all[4].stream.wait(t, "a frame across the healed cut", func() bool {
		return slices.Contains(all[4].stream.got[keyID(1)], "across")
	})
}

func TestLabelKeepsClustersApart(t *testing.T) {
	ours := startNodes(t, 2, nil)
	theirs := startNode(t, 7, func(c *MembershipConfig) {
		c.Cluster = "other"
		c.Known = []Known{ours[0].row(), ours[1].row()}
	})
	for _, n := range ours {
		if theirs.join(n.cfg.Self.ID) {
			t.Error("a machine of another cluster joined")
		}
	}
	if len(theirs.Members()) != 0 || len(ours[0].Members()) != 1 || len(ours[1].Members()) != 1 {
		t.Errorf("members: %v, %v, %v", theirs.Members(), ours[0].Members(), ours[1].Members())
	}
}

func TestRemovedMachineIsNoMember(t *testing.T) {
	trust := admit(1, 2, 3)
	nodes := startNodes(t, 3, func(c *MembershipConfig) { c.Admitted = trust.has })
	trust.remove(3)
	for _, n := range nodes[:2] {
		n.Recheck()
		n.waitAlive(t, keyID(3), false)
		n.wait(t, "its row is dropped", func() bool { return len(n.rows) == 1 })
	}
	// It keeps gossiping, but does not become a member again.
	nodes[2].join(keyID(1))
	if m, ok := nodes[0].Member(keyID(3)); ok {
		t.Errorf("the removed machine is a member: %+v", m)
	}
}

func TestChangedAddressIsFollowed(t *testing.T) {
	host := &fakeHost{own: []string{"127.0.0.1"}, routes: map[string]string{"127.0.0.1": "127.0.0.1"}}
	all := netip.MustParseAddrPort("0.0.0.0:0")
	patient := fast() // so that no machine seems dead on a busy computer
	patient.Probe, patient.ProbeTimeout, patient.SuspicionMult = time.Second, 500*time.Millisecond, 8
	nodes := startNodes(t, 2, func(c *MembershipConfig) { c.Bind, c.host, c.Timing = all, host, patient })
	moving := &fakeHost{own: []string{"127.0.0.1"}, routes: map[string]string{"127.0.0.1": "127.0.0.1"}}
	m := startNode(t, 3, func(c *MembershipConfig) {
		c.Bind, c.host, c.Timing = all, moving, patient
		c.Known = []Known{nodes[0].row()}
	})
	at := func(n *node, addr string) {
		t.Helper()
		n.wait(t, fmt.Sprintf("%s finds m3 at %s", n.cfg.Self.Name, addr), func() bool {
			s := n.seen[keyID(3)]
			return len(s) > 0 && s[len(s)-1].Addr.Addr() == netip.MustParseAddr(addr)
		})
	}
	at(nodes[0], "127.0.0.1")
	moving.set([]string{"127.0.0.2"}, map[string]string{"127.0.0.1": "127.0.0.2"})
	for _, n := range nodes {
		at(n, "127.0.0.2")
		n.wait(t, "it never seemed to fail", func() bool {
			return !slices.ContainsFunc(n.seen[keyID(3)], func(m Member) bool { return !m.Alive })
		})
	}
	if got := m.Addr().Addr().String(); got != "127.0.0.2" {
		t.Errorf("it advertises %s", got)
	}
}
