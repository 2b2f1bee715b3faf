package identity

import (
	"slices"
	"testing"
)

func TestOnlyARestoredClusterHasSuccessors(t *testing.T) {
	w := newWorld()
	log, err := Begin(BeginConfig{Name: "test", MachineName: "m1", RootKey: w.key("root"), MachineKey: w.key("first"), Clock: w.clock()}, w)
	if err != nil {
		t.Fatal(err)
	}
	if got := log.Snapshot().Successors(); len(got) > 0 {
		t.Errorf("the original has %v", got)
	}

	for n, names := range [][2]string{{"first", "second"}, {"second", "third"}} {
		if err := log.Restore(w.key(names[0]), Successor{Key: w.key(names[1]), Name: "m1", Token: 1}, w.now, w); err != nil {
			t.Fatal(err)
		}
		if got := log.Snapshot().Successors(); len(got) != n+1 || !slices.Contains(got, w.id(names[1])) {
			t.Errorf("after restore %d: %v", n+1, got)
		}
	}
}
