package peer

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// fullDisk fails all commits while it is full.
type fullDisk struct {
	noDisk
	full *bool
}

func (d fullDisk) Commit(crdt.Commit) error {
	if *d.full {
		return errors.New("no space left on device")
	}
	return nil
}

func (d fullDisk) Ready() error { return d.Commit(crdt.Commit{}) }

// A peer with a full disk refuses writes, and answers queries from the last durable state. If the disk
// can't be read either, queries get the reason at once.
func TestQueriesAreAnsweredWhileTheDiskIsFull(t *testing.T) {
	c := newCluster(t, 1)
	synctest.Test(t, func(t *testing.T) {
		full, unreadable, reason := false, false, api.Errorf(api.DiskFull, "the disk is full")
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: c.cores[0].host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.DiscardHandler),
			Open: func(context.Context) (*Core, Disk, error) {
				if unreadable {
					return nil, nil, reason
				}
				core, err := New(c.cores[0].core.cfg, recoveryOf(c.cores[0]), c.now)
				return core, fullDisk{full: &full}, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = loop.Run(ctx) }()
		last := ""
		write := func() error {
			last += "x"
			a, err := loop.Write(ctx, Write{Author: "user:alice", Edits: []Edit{pod(t, last, hello)}})
			if err == nil && a.Err != nil {
				err = a.Err
			}
			return err
		}
		for _, unreadable = range []bool{false, true} {
			synctest.Wait()
			if full = true; write() == nil {
				t.Error("a full disk took a write")
			}
			for range 100 {
				<-time.After(reopenAfter / 7)
				began, there := time.Now(), false
				err := loop.Query(ctx, func(c *Core) { _, there = c.See(podKey(last)) })
				if unreadable != errors.Is(err, reason) || there || time.Since(began) > 0 {
					t.Fatalf("after %s a query got %v; it sees what was not written: %v", time.Since(began), err, there)
				}
			}
			if write() == nil {
				t.Error("a full disk took a write")
			}
			full, unreadable = false, false
			<-time.After(3 * reopenAfter)
			if err := write(); err != nil {
				t.Errorf("with room on the disk again: %v", err)
			}
		}
	})
}

// A core that replaces another after a disk failure knows the live machines and the health of the pods.
func TestOutsideOutlivesACore(t *testing.T) {
	c := newCluster(t, 3)
	c.run(3 * time.Second)
	c.write(1, pod(t, "web", "  containers: {app: {image: 'localhost/a:1', probes: {readiness: {tcp: 80}}}}\n"))
	home := c.cores[c.status(1, "web").String("status.machine")[1]-'1']
	others := c.cores[home.i%3].core.turn.Self.ID
	full, opened := false, 0
	synctest.Test(t, func(t *testing.T) {
		loop, err := NewDriver(DriverConfig{
			Transport: noDisk{}, Host: home.host, Verifier: NewVerifier(crdt.VerifyEd25519), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
			Open: func(context.Context) (*Core, Disk, error) {
				opened++
				core, err := New(home.core.cfg, recoveryOf(home), c.now)
				return core, fullDisk{full: &full}, err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _ = loop.Run(ctx) }()
		defer cancel()
		seen, _ := home.core.See(podKey("web"))
		health := podkind.Health{Generation: podkind.Generation(seen.Object.Status(), "app"), Report: podkind.Report{Code: "ReadinessFailed", Message: "it is closed"}}
		loop.Post(ctx, Membership{Machine: others, Alive: true})
		loop.Post(ctx, Connection{Machine: others, Up: true})
		loop.Post(ctx, engine.Probed{Key: podKey("web"), ID: seen.Object.ID, Container: "app", Health: health})
		synctest.Wait()
		full = true
		found := lifecycle.Reservation{CPU: 700}
		loop.Post(ctx, engine.HostScanned{Runs: map[string]lifecycle.Reservation{seen.Object.ID: found}})
		if a, err := loop.Write(ctx, Write{Author: "user:alice", Edits: []Edit{pod(t, "more", hello)}}); err == nil && a.Err == nil {
			t.Fatal("a full disk took a write")
		}
		full = false
		<-time.After(2 * reopenAfter)
		synctest.Wait()
		if opened < 2 {
			t.Fatal("the disk was not opened again")
		}
		_ = loop.Query(ctx, func(core *Core) {
			if m := core.turn.Members.Get(others, time.Time{}); !m.Alive || !m.Connected {
				t.Errorf("of another machine it knows %+v", m)
			}
			if got := core.engine.Probes(); len(got) != 1 || got[0].Health != health {
				t.Errorf("of the probes it knows %+v, want %+v", got, health)
			}
			if promised := core.Figures()["promised"]; promised < found.CPU {
				t.Errorf("the startup scan found %+v, and %dm are promised", found, promised)
			}
		})
	})
}
