package identity

import (
	"crypto/ed25519"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"starling.dev/starling/crdt"
)

// current passes the latest snapshot from the goroutine that owns the log to all others. It
// implements [Trust], so that handshakes are judged by the latest state.
type current struct{ latest atomic.Pointer[Snapshot] }

// newCurrent returns a current that holds a snapshot.
func newCurrent(s *Snapshot) *current {
	c := &current{}
	c.Set(s)
	return c
}

// Set replaces the snapshot. The log's owner calls it whenever the log has grown.
func (c *current) Set(s *Snapshot) { c.latest.Store(s) }

// Snapshot returns the latest snapshot.
func (c *current) Snapshot() *Snapshot { return c.latest.Load() }

// Admitted returns the machine with a key, if it is a member now.
func (c *current) Admitted(pub ed25519.PublicKey) (Machine, bool) {
	return c.Snapshot().Admitted(pub)
}

// TestSnapshotWhileLogGrows shows that a snapshot stays the same, whatever the log's owner does
// meanwhile. The race detector checks that they share nothing.
func TestSnapshotWhileLogGrows(t *testing.T) {
	w := twoMachines(t)
	l := w.logs["m1"]
	current := newCurrent(l.Snapshot())
	old := current.Snapshot()
	want := show(old)
	at := crdt.Place{Machine: w.id("m2"), Head: testHead(1)}
	standing := old.Standing(at)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 50 {
				if got := show(old); got != want {
					t.Errorf("the snapshot became\n%s", got)
				}
				if _, ok := current.Admitted(publicOf(w.key("m1"))); !ok {
					t.Error("m1 was not admitted for a moment")
				}
				if got := old.Standing(at); !slices.Equal(got, standing) {
					t.Errorf("the standing became %v", got)
				}
			}
		})
	}
	for range 20 {
		_, err := l.RenameMachine(testKey("m1"), w.clock(), w.id("m1"), "n")
		must(t, err)
		current.Set(l.Snapshot())
	}
	_, err := l.RemoveMachine(testKey("m1"), w.clock(), Remove{Machine: w.id("m2")})
	must(t, err)
	wg.Wait()
	if slices.Equal(l.Snapshot().Standing(at), standing) {
		t.Fatal("the removal had no effect")
	}
}
