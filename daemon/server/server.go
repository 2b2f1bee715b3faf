package server

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server/changes/turns"
	"starling.dev/starling/daemon/server/oneoff"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry/metrics"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/vault"
)

// Runtime is the part of the container runtime that the server uses.
type Runtime interface {
	Logs(ctx context.Context, podID, container string, o oci.LogOptions, each func(oci.LogLine) error) error
	Exec(ctx context.Context, podID, container string, e oci.ExecSpec) (uint32, error)
	Import(ctx context.Context, r io.Reader) ([]imagestore.Image, error)
	List(ctx context.Context) ([]imagestore.Image, error)
	// Discard removes one image, unless something needs it. Prune removes all images that nothing needs.
	Discard(ctx context.Context, ref string) (imagestore.Image, error)
	Prune(ctx context.Context) ([]imagestore.Image, error)
	Usage(ctx context.Context) ([]oci.Usage, error)
	// ReadFiles writes a file or directory of a running container as a tar archive. WriteFiles extracts such an archive.
	ReadFiles(ctx context.Context, podID, container, path string, w io.Writer) error
	WriteFiles(ctx context.Context, podID, container, path string, archive io.Reader) error
}

// Network is the part of the machine's network that the server uses.
type Network interface {
	State(ctx context.Context) (string, error)
	// Health checks services, sites and names.
	Health() *apiv1.HealthResponse
	Findings(ctx context.Context) ([]*apiv1.Finding, error)
	Tunnels(ctx context.Context) (*apiv1.TunnelsResponse, error)
	Dial(ctx context.Context, podID string, port uint16) (net.Conn, error)
	// Behind chooses a pod behind a port of a service, and returns the pod's own port.
	Behind(service api.Key, port uint16) (pod api.Key, at uint16, err error)
}

// Members calls the API of other members.
type Members interface {
	HTTPClient(id crdt.MachineID) *http.Client
}

// Config configures a server. All fields but Entrances, Trust, Programs, Checks, Ping, Warn, BeforeDemotion, Traffic, Accesses,
// Meter, Sites and PlanUpdate are required.
type Config struct {
	Driver   *peer.Driver
	Runtime  Runtime
	Network  Network
	Members  Members
	Releases Releases
	Vault    *vault.Follower
	Volumes  *volumes.Store
	// Backup writes the cluster's state.
	Backup func(context.Context, io.Writer) error
	// Key signs this machine's changes to the cluster's membership.
	Key ed25519.PrivateKey
	// Addresses returns where newcomers can reach this machine, as "host:port", best first.
	Addresses func(context.Context) ([]string, error)
	// Call makes this machine call a newcomer at "host:port" until the token with a key is used or has expired. Optional.
	Call func(address string, token ed25519.PublicKey) error
	// CanCall returns the reason why an address can't be called now. It is asked before the token is created. Optional.
	CanCall func(address string) error
	// Elsewhere reports whether a machine is behind the NAT of another place, so that its address may be any host's here. Optional.
	Elsewhere func(crdt.MachineID) bool
	// Entrances is like Addresses, for users and for all machines. Trust returns the current state of the authorisation log.
	// Without them, the server can't manage users.
	Entrances func(context.Context) ([]string, error)
	Trust     func() *identity.Snapshot
	Logger    *slog.Logger
	// Programs holds the attached custom loops. Without it, no loop can attach.
	Programs *Programs
	// Checks observe this machine, beside [Network.Findings].
	Checks []observe.Check
	// Ping reports whether a machine's kernel answers before the context ends.
	Ping func(context.Context, crdt.MachineID) bool
	// Warn returns the surprises in an edit that only the parts of a machine can tell.
	Warn func(lifecycle.Edited) []string
	// BeforeDemotion prepares this machine for the rank member. An error refuses the demotion.
	BeforeDemotion func(context.Context) error
	// Traffic and Accesses hold the recent requests of this machine's sites.
	Traffic  *traffic.Recorder
	Accesses *traffic.AccessLog
	// ConfirmDrain returns when this machine's services send no new connections to a pod. Optional.
	ConfirmDrain func(ctx context.Context, podID string, progress uint64) error
	// AwaitRequests returns when the requests that its sites have open at a pod have ended. Optional.
	AwaitRequests func(ctx context.Context, podID string) error
	// EnforceMaintenance returns when those sites follow the core's state, and have evicted the visitors that a maintenance excludes.
	EnforceMaintenance func(context.Context) error
	// WakePod wakes a pod of this machine, and returns when it serves, or with onlyStart when it runs. Optional.
	WakePod func(ctx context.Context, podID string, onlyStart bool) error
	// Logs has the output of this machine's pods, also of those that have ended. Without it, a merged stream lacks this machine.
	Logs *podlogs.Store
	// Meter measures this machine, and has its history. It requires Sites.
	Meter *usage.Meter
	Sites metrics.Sites
	// PlanUpdate returns the change that gives a project, or the tags of one deployment, their new images.
	PlanUpdate func(ctx context.Context, key api.Key, containers ...string) (projects.Change, error)
}

// Server implements the service. Its only state is a cache of answers, the machines' findings, and its one-off commands.
type Server struct {
	apiv1connect.UnimplementedStarlingHandler
	parts
	cfg        Config
	answers    *objectCache
	board      *observe.Board
	callers    callers
	authors    auth.Authors
	privileges *auth.Privileges
	trail      *auth.Trail
	oneOffs    *oneoff.Pods
	turns      *turns.Turns
	// weakPoints is the answer that each `peer status` asks for.
	weakPoints *slowCache[*apiv1.PlanLossResponse]
	// forMachines says that the callers are other machines, of either rank, not people.
	forMachines bool
}

// New returns the server for people: root on the local socket, and users on the connections of a [login.Door].
func New(cfg Config) (*Server, error) {
	if cfg.Driver == nil || cfg.Runtime == nil || cfg.Network == nil || cfg.Members == nil || cfg.Addresses == nil || cfg.Logger == nil {
		return nil, errors.New("configure server: every field is required")
	}
	s := &Server{cfg: cfg, answers: &objectCache{}, weakPoints: &slowCache[*apiv1.PlanLossResponse]{}}
	s.callers = callers{trust: cfg.Trust, self: s.self, journal: auth.NewJournal(cfg.Logger, time.Now)}
	s.authors, s.privileges = auth.Authors{Trust: cfg.Trust, Self: s.self}, &auth.Privileges{}
	s.trail = auth.NewTrail(s.authors, cfg.Driver.Write, cfg.Logger)
	s.oneOffs = &oneoff.Pods{Read: s.read, Write: cfg.Driver.Write, Privileges: s.privileges, Log: cfg.Logger}
	s.oneOffs.Apply = s.applyOneOff
	s.turns = &turns.Turns{Read: s.read, Turned: cfg.Driver.Turned, Open: s.openTurn}
	s.board = s.newBoard()
	return s.assemble(), nil
}

// ForMembers returns the server for other members.
func (s *Server) ForMembers() *Server {
	members := *s
	members.forMachines = true
	return members.assemble()
}

// Keys of a call's context, for its *http.Request and its net.Conn.
type (
	requestKey struct{}
	connKey    struct{}
)

// withRequest puts each request into its context, for [abortOf].
func withRequest(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), requestKey{}, r)))
	})
}

// abortOf returns a function that ends the reading of a call's stream.
func abortOf(ctx context.Context) func() {
	r := ctx.Value(requestKey{}).(*http.Request) // every handler of the service has set it
	return func() { r.Body.Close() }
}

// callerID returns the machine that made a call, as mutual TLS has shown it.
func callerID(ctx context.Context) (crdt.MachineID, error) {
	conn, secure := ctx.Value(connKey{}).(*tls.Conn)
	if !secure {
		return crdt.MachineID{}, api.Errorf(api.Unauthorized, "the caller is no machine")
	}
	key, err := identity.PeerKey(conn.ConnectionState())
	if err != nil {
		return crdt.MachineID{}, err
	}
	return identity.IDOf(key), nil
}

// minCompressed is the length from which a message of an answer is compressed, in bytes. Each message resets the compressor, which
// takes far longer than sending an event, and a short message only grows.
const minCompressed = 1 << 10

// Handler returns the HTTP handler of the service. It refuses the calls that the server's callers may not make.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	if s.forMachines {
		gate := connect.WithInterceptors(s.callers.gate(auth.Machines))
		mux.Handle(apiv1connect.NewStarlingHandler(s, gate, connect.WithReadMaxBytes(maxRequest), connect.WithCompressMinBytes(minCompressed)))
		return withRequest(mux)
	}
	return s.peopleHandler(s.peopleGate(auth.Person), connect.WithReadMaxBytes(maxLocalRequest))
}

// UserHandler returns the handler for the connections of a [login.Door], and for those of pods. A request is decoded before its
// rights can be checked, so none is compressed, and only those who may change something can send large ones.
func UserHandler(s *Server) http.Handler {
	gate, plain := s.peopleGate(auth.User), connect.WithCompression("gzip", nil, nil)
	// Each takes 200 kB, and most machines get no such request.
	small := sync.OnceValue(func() http.Handler { return s.peopleHandler(gate, plain, connect.WithReadMaxBytes(maxReadersRequest)) })
	large := sync.OnceValue(func() http.Handler { return s.peopleHandler(gate, plain, connect.WithReadMaxBytes(maxWritersRequest)) })

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, err := gate.Identify(r.Context())
		if err == nil && caller.Has(auth.Need{Right: auth.Change, Namespace: auth.AnyNamespace}) {
			large().ServeHTTP(w, r)
		} else {
			small().ServeHTTP(w, r)
		}
	})
}

func (s *Server) peopleHandler(gate auth.Gate, options ...connect.HandlerOption) http.Handler {
	readsAll := func(*http.Request) auth.Need { return auth.Need{Right: auth.Read} }
	forbid := func(w http.ResponseWriter, err error) { http.Error(w, err.Error(), http.StatusForbidden) }

	mux := http.NewServeMux()
	options = append(options, connect.WithInterceptors(gate), connect.WithCompressMinBytes(minCompressed))
	path, calls := apiv1connect.NewStarlingHandler(s, options...)
	mux.Handle(path, withRequest(calls))
	mux.Handle("GET "+MetricsPath, gate.Guard(http.HandlerFunc(s.metrics), readsAll, forbid))
	return mux
}

// read runs do on the core, between two turns of its loop.
func (s *Server) read(ctx context.Context, do func(*peer.Core) *api.Error) error {
	var fault *api.Error
	if err := s.cfg.Driver.Query(ctx, func(c *peer.Core) { fault = do(c) }); err != nil {
		return rpc.Error(err)
	}
	if fault != nil {
		return rpc.Error(fault)
	}
	return nil
}

// servingKey is the key of the context of [Serve], in the context of a call.
type servingKey struct{}

// isStopping reports whether a call ends because its server does, and not because the caller has left.
func isStopping(ctx context.Context) bool {
	serving, ok := ctx.Value(servingKey{}).(context.Context)
	return ok && serving.Err() != nil
}

// Serve serves HTTP/1 and HTTP/2 without TLS until the context ends.
func Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	srv := &http.Server{
		Handler: h, Protocols: protocols, ReadHeaderTimeout: 10 * time.Second,
		BaseContext: func(net.Listener) context.Context { return context.WithValue(ctx, servingKey{}, ctx) },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if srv.Shutdown(grace) != nil {
			srv.Close()
		}
	}()
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	<-stopped
	return nil
}
