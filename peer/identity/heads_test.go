package identity

import (
	"fmt"
	"testing"

	"starling.dev/starling/crdt"
)

// TestMissingInParts shows that a peer that receives a few records at a time ends with all of them,
// and receives none twice.
func TestMissingInParts(t *testing.T) {
	w := twoMachines(t)
	from := w.logs["m1"]
	to, err := NewLog(from.Genesis())
	must(t, err)
	rounds := 0
	for part := from.Missing(to.Heads(), 2); len(part) > 0; part = from.Missing(to.Heads(), 2) {
		if len(part) > 2 {
			t.Fatalf("%d records at once", len(part))
		}
		for _, raw := range part {
			if grew, err := to.Add(raw); !grew || err != nil {
				t.Fatalf("grew %v, error %v", grew, err)
			}
		}
		rounds++
	}
	if to.Digest() != from.Digest() || rounds != (from.Len()+1)/2 {
		t.Fatalf("after %d rounds %d of %d records", rounds, to.Len(), from.Len())
	}
	if extra := from.Missing(append(to.Heads(), crdt.ID{1}), 10); len(extra) != 0 {
		t.Fatalf("%d records sent again", len(extra))
	}
}

// TestMissingAfterFork shows that two logs with a long common past exchange only what each lacks, although
// neither knows the heads of the other.
func TestMissingAfterFork(t *testing.T) {
	w := twoMachines(t)
	add := func(to, name string) {
		l := w.logs[to]
		rec, err := l.Sign(w.keys[to], 1, Rename{Machine: w.id(to), Name: name})
		must(t, err)
		_, err = l.Add(rec.Bytes())
		must(t, err)
	}
	for i := range 100 {
		add("m1", fmt.Sprintf("n%d", i))
	}
	must(t, w.sync("m1", "m2"))
	add("m1", "a")
	add("m2", "b")
	if missing := w.logs["m1"].Missing(w.logs["m2"].Offer(), 1000); len(missing) > 4 {
		t.Errorf("%d records are sent, want 4 at most", len(missing))
	}
	if must(t, w.sync("m1", "m2")); w.logs["m1"].Digest() != w.logs["m2"].Digest() {
		t.Error("the logs differ")
	}
}
