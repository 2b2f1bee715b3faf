package standby

import (
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
)

// The pause after an update is restFactor times as long as the update took, up to longestRest. That bounds the processor time for
// the snapshots of a large cluster.
const restFactor, longestRest = 50, 5 * time.Second

// feed sends the peer's messages to the standbys. The zero value is ready for use.
type feed struct {
	mu    sync.Mutex
	conns []*net.UnixConn
}

func (f *feed) add(conn *net.UnixConn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conns = append(f.conns, conn)
}

// run sends heartbeats, and an update after each change. When the context ends, it sends a last update and hangs up.
func (f *feed) run(ctx context.Context, cfg Config, sockets files, changed <-chan struct{}) {
	var beating sync.WaitGroup
	beating.Go(func() {
		for syncs.Tick(ctx, heartbeat) {
			f.send(nil)
		}
	})

	for running := true; running; {
		running = syncs.Await(ctx, changed)
		began := time.Now()
		if err := f.update(cfg, sockets); err != nil {
			cfg.Log.Warn("the names will be outdated while the peer is away", "error", err)
		}
		syncs.After(ctx, min(restFactor*time.Since(began), longestRest))
	}

	beating.Wait()
	f.hangUp()
}

func (f *feed) update(cfg Config, sockets files) error {
	if f.isEmpty() {
		return nil
	}

	fd, err := linux.OpenNamespace("")
	if err != nil {
		return err
	}
	namespace := os.NewFile(uintptr(fd), "network")
	defer namespace.Close()

	snapshot, err := writeSnapshot(cfg)
	if err != nil {
		return err
	}
	defer snapshot.Close()

	f.send(files{fileUDP: sockets[fileUDP], fileTCP: sockets[fileTCP], fileNetwork: namespace, fileSnapshot: snapshot})
	return nil
}

func (f *feed) isEmpty() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.conns) == 0
}

// send drops the standbys that don't take a message. Those that still run connect again.
func (f *feed) send(message files) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.conns = slices.DeleteFunc(f.conns, func(conn *net.UnixConn) bool {
		err := message.send(conn)
		if err != nil {
			conn.Close()
		}
		return err != nil
	})
}

// hangUp makes the standbys take over.
func (f *feed) hangUp() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, conn := range f.conns {
		conn.Close()
	}
	f.conns = nil
}
