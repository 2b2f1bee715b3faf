package sites

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
)

// Settings configure the server in a [Process].
type Settings struct {
	HTTP, HTTPS netip.AddrPort
	Socket      string       // as in Config
	Cluster     netip.Prefix // as in Config
}

const (
	// ballast is the size of an allocation that spaces out garbage collections, in bytes. As much garbage can gather.
	ballast = 16 << 20
	// softLimit is the memory from which garbage is collected early, as during a flood.
	softLimit = 512 << 20
)

// Serve is the main function of the process that a [Process] runs. It reads states from in and
// writes reports to out. When in ends, the peer is gone, and Serve continues with the last
// state. It returns after a state without sites, or when another process has replaced it.
//
// Serve confines the calling process once it has the ports, before it accepts a connection: see privileges.go.
func Serve(ctx context.Context, in io.Reader, out io.Writer, log *slog.Logger) error {
	// The peer is protected from the kernel's OOM killer. This process should not be.
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("0"), 0); err != nil {
		log.Debug("the process keeps the peer's protection", "error", err)
	}
	debug.SetMemoryLimit(softLimit)
	// A small heap would mean a collection every few hundred requests. The ballast counts as heap, but is never touched, so it takes no
	// memory itself.
	defer runtime.KeepAlive(make([]byte, ballast))
	signal.Ignore(syscall.SIGPIPE) // the readers of its output may end before it
	states := json.NewDecoder(in)
	var cfg Settings
	if err := states.Decode(&cfg); err != nil {
		return fmt.Errorf("read the addresses for sites: %w", err)
	}
	var pods atomic.Pointer[index]
	pods.Store(&index{})
	changed := make(chan struct{}, 1)
	s, err := New(Config{
		HTTP: cfg.HTTP, HTTPS: cfg.HTTPS, Socket: cfg.Socket, Cluster: cfg.Cluster, Log: log,
		Endpoints: func(k api.Key, port string) []netip.AddrPort { return (*pods.Load())[servicePort{k, port}].At },
		Traits:    func(k api.Key, port string) Traits { return (*pods.Load())[servicePort{k, port}].Traits },
		Changed: func() {
			syncs.Signal(changed)
		},
	})
	if err != nil {
		return err
	}
	s.confine = func() error { return confine(filepath.Dir(cfg.Socket)) }

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	drains := &runningDrains{
		ends: s.ends, release: s.handler.client.CloseIdle, changed: s.cfg.Changed, cancels: map[uint64]context.CancelFunc{},
	}
	// These two can block on the peer's pipes. They end with the process.
	go s.tell(ctx, out, changed, drains)
	go func() {
		if !s.obey(ctx, states, &pods, drains) {
			cancel()
		} else if syncs.After(ctx, orphanTime) {
			pods.Store(new(pods.Load().orphaned()))
		}
	}()
	return s.Run(ctx)
}

// obey applies the peer's orders until the peer is gone or has no sites. It reports whether sites are left to serve.
func (s *Server) obey(ctx context.Context, orders *json.Decoder, pods *atomic.Pointer[index], drains *runningDrains) bool {
	for first := true; ; first = false {
		var o order
		if orders.Decode(&o) != nil {
			return !first
		}
		if len(o.Sites) == 0 {
			return false
		}

		s.handler.callers.Store(newCallers(o.Callers))
		s.handler.outOfService.Store(o.OutOfService)
		pods.Store(new(pods.Load().next(o.State, time.Now())))
		s.Set(o.Sites)
		drains.set(ctx, o.Drains)
	}
}

// tell writes a report whenever its content changes, until the peer is gone.
func (s *Server) tell(ctx context.Context, out io.Writer, changed <-chan struct{}, drains *runningDrains) {
	last, reports := Report{}, json.NewEncoder(out)
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(time.Second): // for the counters
		}
		now := Report{Failures: s.Failures(), Errors: s.handler.failed.Load(), Requests: s.handler.requests.Load()}
		s.addTraffic(&now, time.Now())
		s.addPorts(&now)
		if err := s.keptPrivileges(); err != nil {
			now.Unconfined = err.Error()
		}
		m := message{now, s.handler.accesses.Take(), drains.take()}
		isNews := m.Accesses != nil || m.Drained != nil || !reflect.DeepEqual(last, now)
		if isNews && reports.Encode(m) != nil {
			return
		}
		last = now
	}
}
