package store

import (
	"errors"
	"os"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/store/storetest"
)

func one(seq uint64) crdt.Commit {
	a := storetest.Actor(1)
	return crdt.Commit{Batches: []crdt.Batch{storetest.Batch(a, seq, 1, 300)}, HighWater: storetest.Own(a, seq)}
}

// After a failed write the store refuses commits until it is reopened.
func TestFailedWriteBreaksTheStore(t *testing.T) {
	cfg := testConfig(t.TempDir())
	s := mustOpen(t, cfg)
	fill(t, s, 1, 3)
	if err := s.highWater.close(); err != nil {
		t.Fatal(err)
	}
	first := s.Commit(one(4))
	if !errors.Is(first, ErrBroken) || !errors.Is(first, os.ErrClosed) {
		t.Fatalf("commit whose high-water can't be written: %v", first)
	}
	if err := s.Commit(one(5)); !errors.Is(err, ErrBroken) || !errors.Is(err, os.ErrClosed) {
		t.Fatalf("commit after that: %v", err)
	}
	_ = s.Close()
	s = mustOpen(t, cfg)
	if r, all := mustRecover(t, s); !r.Sound() || len(all) != 4 {
		t.Fatalf("%+v, %d batches", r, len(all))
	}
	mustCommit(t, s, one(5))
}
