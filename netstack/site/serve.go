package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"reflect"
	"runtime/debug"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/wake"
)

// Settings configure the server in a [Process].
type Settings struct {
	HTTP, HTTPS netip.AddrPort
	Storage     string // directory for certificates by ACME
}

// Serve is the main function of the process that a [Process] runs. It reads states from in and
// writes reports to out. It returns when in ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer, log *slog.Logger) error {
	// The peer is protected from the kernel's OOM killer. This process should not be.
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("0"), 0); err != nil {
		log.Debug("the process keeps the peer's protection", "error", err)
	}
	debug.SetGCPercent(50) // less garbage during a flood
	states := json.NewDecoder(in)
	var cfg Settings
	if err := states.Decode(&cfg); err != nil {
		return fmt.Errorf("read the addresses for sites: %w", err)
	}
	var pods atomic.Pointer[Endpoints]
	var others atomic.Pointer[[]netip.Addr]
	changed := make(chan struct{}, 1)
	s, err := New(Config{
		HTTP: cfg.HTTP, HTTPS: cfg.HTTPS, Storage: cfg.Storage, Log: log,
		Endpoints: func(k api.Key, port string) []netip.AddrPort { return (*pods.Load())(k, port) },
		Others:    func() []netip.Addr { return *others.Load() },
		Changed: func() {
			wake.Signal(changed)
		},
	})
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	ctx, cancel := context.WithCancel(ctx)
	g.Go(func() error { return s.Run(ctx) })
	g.Go(func() error { return s.tell(ctx, out, changed) })
	g.Go(func() error {
		defer cancel()
		for {
			var state State
			if err := states.Decode(&state); errors.Is(err, io.EOF) || ctx.Err() != nil {
				return nil
			} else if err != nil {
				return fmt.Errorf("read the sites: %w", err)
			}
			endpoints := state.endpoints()
			pods.Store(&endpoints)
			others.Store(&state.Others)
			s.Set(state.Sites)
		}
	})
	return g.Wait()
}

// tell writes a report whenever its content changes.
func (s *Server) tell(ctx context.Context, out io.Writer, changed <-chan struct{}) error {
	last, reports := Report{}, json.NewEncoder(out)
	for wake.On(ctx, changed) {
		now := Report{Failures: s.Failures()}
		if err := s.Failed(); err != nil {
			now.Failed = err.Error()
		}
		if reflect.DeepEqual(last, now) {
			continue
		}
		if err := reports.Encode(now); err != nil {
			return fmt.Errorf("report to the peer: %w", err)
		}
		last = now
	}
	return nil
}
