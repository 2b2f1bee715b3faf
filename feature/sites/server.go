package sites

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/internal/syncs"
)

const (
	// listenAgain is the delay before a port that is in use is retried.
	listenAgain = 2 * time.Second
	// drainTime is the timeout for open requests when the server stops.
	drainTime = 5 * time.Second
	// lingerTime is the timeout for downloads and WebSockets of a server that was replaced.
	lingerTime = 10 * time.Minute
)

// Config configures a Server.
type Config struct {
	HTTP, HTTPS netip.AddrPort // [::]:80 and [::]:443, which accept IPv4 too. Required.
	Endpoints   Endpoints      // Required.
	// Cluster is the prefix of the cluster's addresses. Optional.
	Cluster netip.Prefix
	// Traits returns the traits of a service's pods. Optional.
	Traits func(service api.Key, port string) Traits
	// Socket is the Unix socket at which a server passes its listeners to the next one. Required.
	Socket string
	// Changed is called when the result of Failed or Failures may have changed. It must not block.
	// Optional.
	Changed func()
	Log     *slog.Logger // Required.
}

// Server serves sites. Its methods may be called concurrently.
type Server struct {
	cfg     Config
	handler *handler
	nudged  chan struct{} // holds one signal: the sites have changed
	// conns, requests and backlogs limit all clients together.
	conns, requests, backlogs *netutil.Lobby
	predecessor               predecessor
	// confine gives up the privileges of the process. It is nil if the server shares its process with others.
	confine func() error
	// confined says that confine was called, so the ports can't be opened again. Only Run uses it.
	confined bool

	mu     sync.Mutex // guards the fields below
	sites  []Site
	given  given
	failed error // why the ports, or one of them, are not served
	kept   error // the result of confine
}

// New returns a Server. It starts nothing.
func New(cfg Config) (*Server, error) {
	if !cfg.HTTP.IsValid() || !cfg.HTTPS.IsValid() || cfg.Socket == "" || cfg.Endpoints == nil || cfg.Log == nil {
		return nil, errors.New("configure sites: an address, the endpoints or the logger is missing")
	}
	if cfg.Changed == nil {
		cfg.Changed = func() {}
	}

	h := newHandler(cfg.Endpoints, cfg.Log)
	h.cluster = cfg.Cluster
	places := func(n int) *netutil.Lobby { return netutil.NewLobby(n).WithSingles(cfg.Cluster) }
	if cfg.Traits != nil {
		h.traits = cfg.Traits
	}
	return &Server{
		cfg: cfg, handler: h, nudged: make(chan struct{}, 1),
		conns: places(maxConns), requests: places(maxRequests), backlogs: places(maxBacklogs),
	}, nil
}

// Set sets the sites to serve. Open requests continue, unless a maintenance excludes their visitors.
func (s *Server) Set(sites []Site) {
	s.handler.table.Store(newTable(sites))
	s.closeSites(sites)
	s.handler.breakers.prune(sites, s.handler.withFallback)
	s.handler.sleepers.prune(s.handler.now())
	failover{&s.handler.pods}.review()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sites, s.given = sites, s.given.update(sites)
	syncs.Signal(s.nudged)
}

// Failed returns why a port is not served although there are sites. It returns nil if both are.
func (s *Server) Failed() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

// addPorts adds the ports that are not served to a report.
func (s *Server) addPorts(r *Report) {
	err := s.Failed()
	taken, partly := errors.AsType[*portError](err)
	if partly && !errors.Is(err, errNoPort) {
		r.Awaited = []netip.AddrPort{taken.address}
	}

	switch {
	case r.Awaited != nil && taken.address == s.cfg.HTTPS:
		r.NoHTTPS = err.Error()
	case err != nil:
		r.Failed = err.Error()
	}
}

// Failures returns the sites without a certificate, with the reasons.
func (s *Server) Failures() map[string]string {
	all := map[string]string{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for site, c := range s.given {
		if c.err != nil {
			all[site.String()] = c.err.Error()
		}
	}
	return all
}

// addTraffic adds the outcomes of recent requests to a report.
func (s *Server) addTraffic(r *Report, now time.Time) {
	s.mu.Lock()
	sites := s.sites
	s.mu.Unlock()

	r.Outcomes = s.handler.outcomes.rows(sites, s.cfg.Endpoints, now)
	r.Traffic = s.handler.outcomes.samples(sites, s.cfg.Endpoints)
}

// Run serves the ports while there are sites, until the context ends or another server replaces it.
func (s *Server) Run(ctx context.Context) error {
	for {
		s.mu.Lock()
		wanted := len(s.sites) > 0
		s.mu.Unlock()
		var retry <-chan time.Time
		if wanted {
			err := s.serve(ctx)
			if ctx.Err() != nil || errors.Is(err, errReplaced) {
				return nil
			}
			if errors.Is(err, errPortFree) {
				continue
			}
			if s.confined {
				return err // the peer starts a new process
			}
			s.fail(err)
			if err != nil {
				s.cfg.Log.Warn("sites are not served on this machine", "error", err, "again", listenAgain)
				retry = time.After(listenAgain)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.nudged:
		case <-retry:
		}
	}
}

func (s *Server) fail(err error) {
	s.mu.Lock()
	s.failed = err
	s.mu.Unlock()
	s.cfg.Changed()
}

// dropPrivileges confines the process, if the server has one of its own. If that fails in part, the sites are served
// nevertheless, and the report says so.
func (s *Server) dropPrivileges() {
	if s.confine == nil {
		return
	}

	err := s.confine()
	s.confined = true
	if err != nil {
		s.cfg.Log.Warn("the process that serves sites keeps privileges", "error", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.kept = err
}

// keptPrivileges returns why the process has privileges left, or nil.
func (s *Server) keptPrivileges() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.kept
}

// serve serves the ports until the context ends or there are no sites.
func (s *Server) serve(ctx context.Context) error {
	ports, missing := listen(s.cfg, s.predecessor.attach)
	if errors.Is(missing, errNoPort) {
		return missing
	}
	// Before the first request, since a peer can stop or replace this server only through the door.
	door, err := openDoor(s.cfg.Socket)
	if err != nil {
		ports.close()
		return err
	}

	owner := os.Geteuid() // a successor begins as this user too
	s.dropPrivileges()

	s.fail(missing)
	server := s.newHTTPServer()
	g, serving := errgroup.WithContext(ctx)
	serving, stop := context.WithCancel(serving)
	if ports[0] != nil {
		g.Go(func() error { return ignoreClosed(server.Serve(s.accept(ports[0]))) })
	}
	if ports[1] != nil {
		secure := recordingListener{s.accept(ports[1]), &s.handler.table}
		g.Go(func() error { return ignoreClosed(server.ServeTLS(secure, "", "")) })
	}
	if taken, ok := errors.AsType[*portError](missing); ok && !s.confined {
		g.Go(func() error { return awaitPort(serving, taken.address) })
	}
	var successor net.Conn
	g.Go(func() (err error) {
		successor, err = ports.offer(serving, door, owner)
		return err
	})
	s.untilIdle(serving)
	stop()
	ports.close()
	err = g.Wait()
	if successor != nil {
		defer successor.Close()
		go s.obeySuccessor(ctx, successor)
	}
	if errors.Is(err, errReplaced) {
		// Closing an idle connection can fail a request that is on its way. So ask busy clients to leave first.
		s.handler.leaving.Store(true)
		s.untilEmpty(ctx, drainTime)
		go server.Shutdown(ctx)
		s.untilEmpty(ctx, lingerTime)
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTime)
	defer cancel()
	if server.Shutdown(drain) != nil {
		server.Close() // for connections that never end by themselves
	}
	return err
}

// accept wraps a port. A connection has its place before its PROXY header is read, so the limits bound slow senders too.
func (s *Server) accept(port net.Listener) net.Listener {
	return proxiedListener{s.conns.Listen(translatedListener{forward.Listener{Listener: port}}), &s.handler.table}
}

func (s *Server) newHTTPServer() *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{
		Handler: limit(s.requests, s.handler), Protocols: protocols, ConnContext: withBacklog(s.backlogs),
		ReadHeaderTimeout: headerTime, IdleTimeout: idleTime, MaxHeaderBytes: maxHeader,
		HTTP2: &http.HTTP2Config{
			MaxReceiveBufferPerConnection: window, MaxReceiveBufferPerStream: window, MaxReadFrameSize: maxFrame, WriteByteTimeout: deafTime,
		},
		ErrorLog:  slog.NewLogLogger(s.cfg.Log.Handler(), slog.LevelDebug),
		TLSConfig: &tls.Config{GetConfigForClient: s.handler.passThrough, GetCertificate: s.certificate, MinVersion: tls.VersionTLS12},
	}
}

// untilEmpty waits until all connections have ended, also those of a predecessor, at most for the given time.
func (s *Server) untilEmpty(ctx context.Context, most time.Duration) {
	isBusy := func() bool { return s.conns.Len() > 0 || s.predecessor.lingers() }
	for end := time.Now().Add(most); isBusy() && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
}

// untilIdle waits until there are no sites or the context ends.
func (s *Server) untilIdle(ctx context.Context) {
	for syncs.Await(ctx, s.nudged) {
		s.mu.Lock()
		idle := len(s.sites) == 0
		s.mu.Unlock()
		if idle {
			return
		}
	}
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
