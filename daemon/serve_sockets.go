package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
)

// socketsConfig configures [sockets].
type socketsConfig struct {
	Path        string // of the socket for commands
	Members     func() net.Listener
	Users, Pods net.Listener

	// ForRoot, ForMachines and ForRoles serve the socket for commands, the other machines, and users and pods.
	ForRoot, ForMachines, ForRoles socketHandlers

	Core *peer.Driver
	// Gossiping is closed once the membership answers.
	Gossiping <-chan struct{}
	Ready     func() error // see daemon.Config
}

// socketHandlers serve one kind of callers.
type socketHandlers struct{ Calls, Registry http.Handler }

// sockets serves the API, to commands, to users, to pods and to other members.
type sockets struct {
	cfg socketsConfig
	// listening is closed once the socket for commands is open.
	listening chan struct{}
	// reported is closed when ReportReady has returned.
	reported chan struct{}
}

// newSockets returns sockets that are not served yet.
func newSockets(cfg socketsConfig) *sockets {
	return &sockets{cfg: cfg, listening: make(chan struct{}), reported: make(chan struct{})}
}

// Reported returns a channel that is closed when ReportReady has returned.
func (s *sockets) Reported() <-chan struct{} { return s.reported }

// ServeCommands serves root on this machine.
func (s *sockets) ServeCommands(ctx context.Context) error {
	l, err := listenUnix(ctx, s.cfg.Path)
	if err != nil {
		return err
	}
	close(s.listening)
	return server.Serve(peer.Impatient(ctx), l, s.cfg.ForRoot.both())
}

// ServeMembers serves the other machines.
func (s *sockets) ServeMembers(ctx context.Context) error {
	return server.Serve(peer.Impatient(ctx), s.cfg.Members(), s.cfg.ForMachines.both())
}

// byRank chooses the handler for each request of another machine. A demotion thus applies to open connections too.
func byRank(trust func() *identity.Snapshot, managers, others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler := others
		if r.TLS != nil {
			if key, err := identity.PeerKey(*r.TLS); err == nil && trust().IsManager(identity.IDOf(key)) {
				handler = managers
			}
		}
		handler.ServeHTTP(w, r)
	})
}

// ServeUsers serves the users who have signed in.
func (s *sockets) ServeUsers(ctx context.Context) error { return s.serveWithRoles(ctx, s.cfg.Users) }

// ServePods serves the pods that have a socket.
func (s *sockets) ServePods(ctx context.Context) error { return s.serveWithRoles(ctx, s.cfg.Pods) }

// serveWithRoles serves callers whose roles limit them.
func (s *sockets) serveWithRoles(ctx context.Context, l net.Listener) error {
	return server.Serve(peer.Impatient(ctx), l, login.WithSwitch(s.cfg.ForRoles.both()))
}

func (h socketHandlers) both() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", h.Calls)
	mux.Handle("/v2/", h.Registry)
	return mux
}

// ReportReady calls Config.Ready once the socket, the core and the membership answer.
func (s *sockets) ReportReady(ctx context.Context) error {
	defer close(s.reported)
	if s.cfg.Ready == nil {
		return nil
	}
	for _, part := range []<-chan struct{}{s.listening, s.cfg.Gossiping} {
		if !syncs.Await(ctx, part) {
			return nil
		}
	}
	if err := s.cfg.Core.Query(ctx, func(*peer.Core) {}); err != nil {
		return nil // the driver has ended and reports its own error
	}
	return s.cfg.Ready()
}

// listenUnix opens a socket that only root can use. It replaces the socket of a dead peer. The lock on the data
// directory has shown that the peer is dead.
func listenUnix(ctx context.Context, path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("create the socket's directory: %w", err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove an old socket: %w", err)
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("listen for commands: %w", err)
	}
	return l, os.Chmod(path, 0o600)
}
