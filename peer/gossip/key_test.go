package gossip

import (
	"sync/atomic"
	"testing"
	"time"
)

// eventually waits for a condition whose changes the watcher doesn't report.
func (w *watcher) eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	w.wait(t, what, func() bool {
		time.AfterFunc(10*time.Millisecond, func() { w.update(func() {}) })
		return ok()
	})
}

// After a removal the remaining members use only a new key, which the removed machine does
// not get.
func TestKeyChangesWhenAMachineIsRemoved(t *testing.T) {
	trust := admit(1, 2, 3)
	var removals atomic.Uint64
	var nodes []*node
	for i := 1; i <= 3; i++ {
		heard := trust
		if i == 3 {
			heard = admit(1, 2, 3) // it doesn't learn of its removal
		}
		nodes = append(nodes, startMachine(t, i, heard, fastStreams(), nil, func(c *MembershipConfig) {
			if i < 3 {
				c.Removals = removals.Load
			}
			if i > 1 {
				c.Known = []Known{nodes[0].row()}
			}
		}))
	}
	var old key
	nodes[0].eventually(t, "all have one key", func() bool {
		old = nodes[2].keys.current()
		return nodes[0].keys.current() == old && nodes[1].keys.current() == old
	})
	trust.remove(3)
	removals.Store(1)
	for _, n := range nodes[:2] {
		n.Recheck()
		n.stream.Recheck()
	}
	nodes[0].eventually(t, "the others have a new key, and only that", func() bool {
		a, b := nodes[0].keys, nodes[1].keys
		return a.current() != old && a.current() == b.current() && len(a.ring.GetKeys()) == 1 && len(b.ring.GetKeys()) == 1
	})
	nodes[2].join(keyID(1))
	if nodes[2].keys.current() != old {
		t.Error("the removed machine has the new key")
	}
	nodes[0].waitAlive(t, keyID(2), true)
}

// A machine adopts a key only if it knows the removal that caused the key. Of several keys,
// members agree on the first.
func TestOrderOfKeys(t *testing.T) {
	known := uint64(1)
	k, err := newKeys(func() uint64 { return known })
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		what  string
		offer key
		taken bool
	}{
		{"a younger one", key{made: 1 << 60}, false},
		{"an older one", key{made: 5}, true},
		{"one for an unknown removal", key{removals: 2, made: 1}, false},
		{"one for a known removal", key{removals: 1, made: 9}, true},
		{"one from before that", key{made: 1}, false},
	} {
		if err := k.offer(tt.offer); err != nil {
			t.Fatal(err)
		}
		if (k.current() == tt.offer) != tt.taken {
			t.Errorf("%s is taken: %v", tt.what, !tt.taken)
		}
	}
	if known = 2; !k.outdated() {
		t.Error("a key from before a removal is kept")
	}
	if n := len(k.ring.GetKeys()); n != 2 {
		t.Errorf("%d keys are kept, want 2", n)
	}
}
