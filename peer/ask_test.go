package peer

import (
	"context"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"starling.dev/starling/crdt"
)

// A canceled query does not return while its function runs, because both use the same variables.
func TestCanceledQueryWaitsForItsFunction(t *testing.T) {
	c := newCluster(t, 1)
	synctest.Test(t, func(t *testing.T) {
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
			Open: func(context.Context) (*Core, Disk, error) {
				core, err := New(c.cores[0].core.cfg, recoveryOf(c.cores[0]), c.now)
				return core, noDisk{}, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		running, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = loop.Run(running) }()
		ctx, cancel := context.WithCancel(running)
		var returned atomic.Bool
		early := make(chan bool, 1)
		err = loop.Query(ctx, func(*Core) {
			cancel()
			synctest.Wait()
			early <- returned.Load()
		})
		returned.Store(true)
		if err != nil || <-early {
			t.Errorf("the query returned early (%v)", err)
		}
	})
}

// A write that is queued while the core is rebuilt gets an error, and the server then erases its secrets. So the next core must
// not carry it out.
func TestFailedWriteStaysUndone(t *testing.T) {
	c := newCluster(t, 1)
	synctest.Test(t, func(t *testing.T) {
		d := &Driver{events: make(chan any, queueLimit), waiting: map[uint64]chan Answer{}, ended: make(chan struct{})}
		s, begun := &session{d: d, core: c.cores[0].core}, 0
		write := func() {
			a, err := d.Write(t.Context(), Write{Author: "user:alice", Look: func(*Core) bool { begun++; return false }})
			if err != nil || a.Err == nil {
				t.Errorf("the answer is %+v, %v; want that of the rebuild", a, err)
			}
		}

		go write()
		synctest.Wait()
		d.fail(asError(errRebuild))
		if s.take(<-d.events); begun != 0 {
			t.Error("the next core began a write that had failed")
		}

		go write()
		if s.take(<-d.events); begun != 1 {
			t.Error("it did not begin a later write")
		}
		d.fail(asError(errRebuild))
		synctest.Wait()
	})
}
