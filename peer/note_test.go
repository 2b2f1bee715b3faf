package peer

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// checkpointOf returns the written checkpoint of a core.
func checkpointOf(t *testing.T, c *Core) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := c.Checkpoint().Write(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// restPods starts a cluster of two machines with pods on both, one of them deleted.
func restPods(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, 2)
	c.run(time.Second)
	var edits []Edit
	for i := range 12 {
		edits = append(edits, pod(t, fmt.Sprint("p", i), fmt.Sprintf("  containers:\n    app:\n      image: localhost/a:1\n      resources: {cpu: %dm, memory: 64Mi}\n      ports:\n        web: 80\n      hostPorts: {web: %d}\n", 10+i, 8000+i)))
	}
	c.write(1, edits...)
	c.write(1, Edit{Kind: EditDelete, Key: edits[3].Key})
	for i := range edits {
		if c.status(1, fmt.Sprint("p", i))["status.ready"] != "true" && i != 3 {
			t.Fatalf("pod %d is not ready: %v", i, c.status(1, fmt.Sprint("p", i)))
		}
	}
	return c
}

// After a start from a checkpoint, notes alone give the machine, reservation and end of each pod elsewhere.
func TestStartBelievesNotes(t *testing.T) {
	c := restPods(t)
	live := c.cores[0].core
	core := startFrom(t, c, checkpointOf(t, live), nil)
	if core.Figures()["unseen"] == 0 {
		t.Fatal("every object was evaluated before the start was over")
	}
	sameNotes(t, core, live)
	for _, m := range []string{"m1", "m2"} {
		got, _ := core.engine.Usage(m)
		if want, _ := live.engine.Usage(m); !got.Equal(want) || len(want.Ports) == 0 {
			t.Errorf("on %s %+v is reserved, not %+v", m, got, want)
		}
	}
	for i := 0; core.Figures()["unseen"] > 0; i++ {
		if core.Ready(); i > 100 {
			t.Fatalf("%d objects are never evaluated", core.Figures()["unseen"])
		}
		core.Advance()
	}
	sameNotes(t, core, live)
}

// sameNotes checks that two cores would save the same notes.
func sameNotes(t *testing.T, a, b *Core) {
	t.Helper()
	of, other := a.engine.Notes(), b.engine.Notes()
	for _, key := range b.Keys() {
		is, err := engine.DecodeNote(of(crdt.Ref(key)))
		want, bad := engine.DecodeNote(other(crdt.Ref(key)))
		if err != nil || bad != nil || !is.Equal(&want) {
			t.Errorf("%s: %+v, not %+v (%v, %v)", key, is, want, err, bad)
		}
	}
}

// A wrong note, for example of another version of the program, is corrected when the object is first evaluated.
func TestWrongNotesAreCorrected(t *testing.T) {
	c := restPods(t)
	live := c.cores[0].core
	right := live.engine.Notes()
	var file bytes.Buffer
	if err := live.replica.Checkpoint(func(ref crdt.Ref) string {
		n, err := engine.DecodeNote(right(ref))
		if err != nil {
			t.Error(err)
		}
		if ref.Kind == "Pod" && n.Placed == "m2" {
			n.Placed, n.Reserved, n.Parent, n.Gone = "m7", lifecycle.Reservation{CPU: 7}, "Pod/default/p0", !n.Gone
		}
		return n.Encode()
	}).Write(&file); err != nil {
		t.Fatal(err)
	}
	core := startFrom(t, c, file.Bytes(), nil)
	if r, _ := core.engine.Usage("m7"); r.CPU == 0 {
		t.Error("no note was believed")
	}
	for range 3 {
		core.Ready()
		core.Advance()
	}
	sameNotes(t, core, live)
	if r, _ := core.engine.Usage("m7"); r.CPU != 0 {
		t.Errorf("%+v is reserved where nothing is", r)
	}
}

// rotting is a file whose objects become unreadable once rotten is set.
type rotting struct {
	memory
	rotten *bool
}

func (r rotting) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.memory.ReadAt(b, at)
	if *r.rotten && n > 0 {
		b[n-1] ^= 1
	}
	return n, err
}

// noDisk accepts all writes and returns nothing.
type noDisk struct{}

func (noDisk) Commit(crdt.Commit) error                    { return nil }
func (noDisk) Ready() error                                { return nil }
func (noDisk) ReadRange(crdt.Range, int) ([][]byte, error) { return nil, nil }
func (noDisk) Send(crdt.MachineID, []byte) error           { return nil }

// If a checkpoint rots while objects are read from it, the log is folded again, and no query
// returns wrong data.
func TestCheckpointRots(t *testing.T) {
	c := restPods(t)
	file, rotten, opened := checkpointOf(t, c.cores[0].core), false, 0
	cfg := c.cores[0].core.cfg
	cfg.Warm = 1
	synctest.Test(t, func(t *testing.T) {
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
			Open: func(context.Context) (*Core, Disk, error) {
				opened++
				rec := recoveryOf(c.cores[0])
				if opened == 1 {
					rec.Checkpoint = func() (crdt.File, error) { return rotting{memory{bytes.NewReader(file)}, &rotten}, nil }
				}
				core, err := New(cfg, rec, c.now)
				return core, noDisk{}, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _ = loop.Run(ctx) }()
		defer cancel()
		list := func() (names []string, err error) {
			err = loop.Query(ctx, func(core *Core) {
				for _, s := range core.List("Pod") {
					names = append(names, s.Object.Key.Name)
				}
			})
			return names, err
		}
		want, err := list()
		if err != nil || len(want) != 11 {
			t.Fatalf("%v, %v", want, err)
		}
		rotten = true
		if got, err := list(); err == nil {
			t.Errorf("from a rotten checkpoint %v are read", got)
		}
		synctest.Wait()
		if got, err := list(); err != nil || len(got) != len(want) || opened != 2 {
			t.Errorf("after %d starts there are %v, %v", opened, got, err)
		}
	})
}
