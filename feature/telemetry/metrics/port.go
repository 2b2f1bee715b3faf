package metrics

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
)

const (
	// followEvery is the least time between two looks at the machine's spec, and retryEvery that between two attempts to listen.
	followEvery = time.Second
	retryEvery  = 5 * time.Second
	// Clients that may not read get a connection only while there are fewer than strangersBelow, so they can't lock out the others.
	maxConnections = 128
	strangersBelow = 16
)

// Port serves the metrics and the discovery over HTTP, while the machine's spec opens it.
type Port struct {
	source    Source
	directory *service.Directory
	bind      netip.Addr

	mu      sync.Mutex // guards the fields below
	self    string
	readers readers // zero while it is closed
	fault   error   // why it can't listen
}

// NewPort returns a closed port at an address of the machine, which may be unspecified.
func NewPort(source Source, directory *service.Directory, bind netip.Addr) *Port {
	return &Port{source: source, directory: directory, bind: bind}
}

// Settings returns the machine's present settings. They are zero while the port is closed.
func (p *Port) Settings() machine.Metrics { return p.currentReaders().Metrics }

func (p *Port) currentReaders() readers {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.readers
}

// portCheck names the finding that a port can't be opened.
const portCheck = "metrics"

// failedPorts returns the machines that say that they can't open their port.
func failedPorts(observed []finding.Finding) map[string]bool {
	failed := map[string]bool{}
	for _, f := range observed {
		if f.Code == finding.MachineCheck && f.Check == portCheck && f.Object.Name == f.Machine {
			failed[f.Machine] = true
		}
	}
	return failed
}

// Findings reports that the port can't be opened.
func (p *Port) Findings(context.Context) ([]finding.Finding, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fault == nil {
		return nil, nil
	}
	return []finding.Finding{{
		Severity: finding.Warning, Details: finding.Details{Check: portCheck},
		Sentence: fmt.Sprintf("the port for metrics can't be opened: %v", p.fault),
		Remedy: finding.Advise("stop the program that has port %d, or write another spec.metrics.port with `peer edit machine/%s`",
			p.readers.Port, p.self),
	}}, nil
}

// Run follows the machine's spec until the context ends.
func (p *Port) Run(ctx context.Context) error {
	var listening uint16
	stop := func() {}
	defer func() { stop() }()

	for {
		turned := p.source.Core.TurnedHere()
		var fault error
		if wanted := p.follow(ctx); wanted != listening {
			stop()
			stop, listening = func() {}, 0
			if wanted != 0 {
				stop, fault = p.listen(ctx, wanted)
			}
			if fault == nil {
				listening = wanted
			}
		}

		p.mu.Lock()
		p.fault = fault
		p.mu.Unlock()

		var retry <-chan time.Time
		if fault != nil {
			retry = time.After(retryEvery)
		}
		select {
		case <-turned:
		case <-retry:
		case <-ctx.Done():
		}
		if !syncs.After(ctx, followEvery) {
			return nil
		}
	}
}

// follow reads the machine's settings, and returns the number of the port, or 0. While the core is down, the last ones stay.
func (p *Port) follow(ctx context.Context) uint16 {
	_ = p.source.Core.Query(ctx, func(c *peer.Core) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.self, p.readers = c.Self().Name, readersOf(c, c.Self().Name)
	})
	return p.Settings().Port
}

// listen serves a port until stop is called. stop is never nil.
func (p *Port) listen(ctx context.Context, port uint16) (stop func(), err error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", netip.AddrPortFrom(p.bind, port).String())
	if err != nil {
		return func() {}, err
	}

	h := &handler{source: p.source, directory: p.directory, readers: p.currentReaders}
	server := &http.Server{
		Handler: h, ConnState: limitConnections(h), BaseContext: func(net.Listener) context.Context { return peer.Impatient(ctx) },
		ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 8 << 10,
	}

	var served sync.WaitGroup
	served.Go(func() { _ = server.Serve(l) }) // it retries after passing errors, and ends with Close
	return func() {
		_ = server.Close()
		served.Wait()
	}, nil
}

func limitConnections(h *handler) func(net.Conn, http.ConnState) {
	var open atomic.Int64
	return func(c net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			_, _, admitted := h.client(c.RemoteAddr().String())
			if n := open.Add(1); n > maxConnections || (!admitted && n > strangersBelow) {
				c.Close()
			}
		case http.StateClosed:
			open.Add(-1)
		}
	}
}
