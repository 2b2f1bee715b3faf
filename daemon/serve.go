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

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/gossip"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/login"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/telemetry/advisor"
	"starling.dev/starling/internal/telemetry/measure"
	"starling.dev/starling/internal/telemetry/metrics"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/server"
)

// buildServer creates the server of the API. It serves root, users and other members.
func (d *Daemon) buildServer(context.Context) (err error) {
	d.advisor = advisor.New(d.core, func(ctx context.Context, req *apiv1.MeasureRequest) (measure.Result, error) {
		return server.Gather(ctx, d.api, req)
	})
	d.api, err = server.New(d.serverConfig())
	if err != nil {
		return err
	}
	d.metrics = metrics.NewPort(server.MetricsSource(d.api), d.follower.Directory(), d.cfg.Bind)
	return nil
}

// sockets serves the API, to commands, to users, to pods and to other members.
type sockets struct {
	path       string       // of the socket for commands
	ready      func() error // see [Config]
	api        *server.Server
	images     *imagestore.Store
	core       *peer.Driver
	trust      func() *identity.Snapshot
	transport  *gossip.Transport
	membership *gossip.Membership
	door       *login.Door
	pods       net.Listener
	// listening is closed once the socket for commands is open.
	listening chan struct{}
	// reported is closed when reportReady has returned.
	reported chan struct{}
}

func (s *sockets) serveCommands(ctx context.Context) error {
	l, err := listenUnix(ctx, s.path)
	if err != nil {
		return err
	}
	close(s.listening)
	return server.Serve(peer.Impatient(ctx), l, withRegistry(s.api.Handler(), s.images.Registry()))
}

func (s *sockets) serveMembers(ctx context.Context) error {
	registry := byRank(s.trust, s.images.ForMembers(), imagestore.ForUntrusted(s.images))
	return server.Serve(peer.Impatient(ctx), s.transport.APIListener(), withRegistry(s.api.ForMembers().Handler(), registry))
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

func (s *sockets) serveUsers(ctx context.Context) error { return s.serveWithRoles(ctx, s.door) }

func (s *sockets) servePods(ctx context.Context) error { return s.serveWithRoles(ctx, s.pods) }

// serveWithRoles serves callers whose roles limit them.
func (s *sockets) serveWithRoles(ctx context.Context, l net.Listener) error {
	handler := withRegistry(server.UserHandler(s.api), server.GuardRegistry(s.api, s.images.Registry()))
	return server.Serve(peer.Impatient(ctx), l, login.WithSwitch(handler))
}

func withRegistry(calls, registry http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", calls)
	mux.Handle("/v2/", registry)
	return mux
}

// reportReady calls Config.Ready once the socket, the core and the membership answer.
func (s *sockets) reportReady(ctx context.Context) error {
	defer close(s.reported)
	if s.ready == nil {
		return nil
	}
	for _, part := range []<-chan struct{}{s.listening, s.membership.Ready()} {
		if !wake.On(ctx, part) {
			return nil
		}
	}
	if err := s.core.Query(ctx, func(*peer.Core) {}); err != nil {
		return nil // the driver has ended and reports its own error
	}
	return s.ready()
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
