package peer

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
)

// hangingDisk blocks commits while it hangs, until resume is closed.
type hangingDisk struct {
	noDisk
	hangs  *atomic.Bool
	resume chan struct{}
}

func (d hangingDisk) Commit(crdt.Commit) error {
	if d.hangs.Load() {
		<-d.resume
	}
	return nil
}

func TestRequestsAreAnsweredWhileTheDiskHangs(t *testing.T) {
	c := newCluster(t, 1)
	synctest.Test(t, func(t *testing.T) {
		disk := hangingDisk{hangs: &atomic.Bool{}, resume: make(chan struct{})}
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.DiscardHandler),
			Open: func(context.Context) (*Core, Disk, error) {
				core, err := New(c.cores[0].core.cfg, recoveryOf(c.cores[0]), c.now)
				return core, disk, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = loop.Run(t.Context()) }()
		write := func(name string) error {
			_, err := loop.Write(t.Context(), Write{Author: "user:alice", Edits: []Edit{pod(t, name, hello)}})
			return err
		}
		synctest.Wait()

		disk.hangs.Store(true)
		began := time.Now() // the clock is simulated
		if err := write("first"); api.CodeOf(err) != api.DiskFailed {
			t.Errorf("write: %v", err)
		}
		err = loop.Query(Impatient(t.Context()), func(*Core) {})
		if api.CodeOf(err) != api.DiskFailed || !errors.Is(loop.Down(), ErrStalled) {
			t.Errorf("the query got %v, and the driver is down by %v", err, loop.Down())
		}
		if took := time.Since(began); took >= 5*time.Second {
			t.Errorf("the answers took %s", took)
		}

		close(disk.resume)
		synctest.Wait()
		if err := errors.Join(loop.Down(), write("second")); err != nil {
			t.Errorf("once the disk answers again: %v", err)
		}
	})
}

func TestAProbeDoesNotWaitForAReplay(t *testing.T) {
	c := newCluster(t, 1)
	synctest.Test(t, func(t *testing.T) {
		replayed := make(chan struct{})
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.DiscardHandler),
			Open: func(context.Context) (*Core, Disk, error) {
				<-replayed
				core, err := New(c.cores[0].core.cfg, recoveryOf(c.cores[0]), c.now)
				return core, noDisk{}, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = loop.Run(t.Context()) }()
		returns := func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			loop.Probe(ctx)
			return ctx.Err() == nil
		}

		if !returns() {
			t.Error("the probe waits for the replay")
		}
		if err := loop.Down(); err != nil {
			t.Errorf("a replay counts as a failure: %v", err)
		}

		close(replayed)
		go func() { _ = loop.Query(t.Context(), func(*Core) { <-t.Context().Done() }) }()
		synctest.Wait()
		if returns() {
			t.Error("the probe returns although the core hangs")
		}
	})
}
