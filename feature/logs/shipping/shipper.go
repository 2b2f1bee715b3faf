package shipping

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
)

// Config configures a [Shipper].
type Config struct {
	Logs *podlogs.Store
	// Dir holds the positions.
	Dir string
	// Machine returns this machine's name.
	Machine func() string
	// Headers returns the values of the secret. It is called before each connection.
	Headers func(context.Context) (map[string]string, error)
	Log     *slog.Logger
}

// Shipper runs a sender for each receiver.
type Shipper struct {
	cfg     Config
	changed chan struct{} // capacity 1

	mu      sync.Mutex // guards the fields below
	entries map[string]string
	health  map[string]*health // by the entry of the receiver
}

// New returns a shipper without receivers. It starts nothing.
func New(cfg Config) *Shipper {
	return &Shipper{cfg: cfg, changed: make(chan struct{}, 1), health: map[string]*health{}}
}

// Configure sets the values and files of the config, and reconnects.
func (s *Shipper) Configure(entries map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = entries
	syncs.Signal(s.changed)
}

// Run ships until the context ends.
func (s *Shipper) Run(ctx context.Context) error {
	for running := syncs.Await(ctx, s.changed); running; {
		current, stop := context.WithCancel(ctx)
		var senders sync.WaitGroup
		for _, sender := range s.senders() {
			senders.Go(func() { sender.run(current) })
		}

		running = syncs.Await(ctx, s.changed)
		stop()
		senders.Wait()
	}
	return nil
}

// senders returns a sender for each receiver, and forgets the positions of those that were removed.
func (s *Shipper) senders() (list []*sender) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, entry := range receiverEntries {
		file := filepath.Join(s.cfg.Dir, "shipped-"+entry+".json")
		if s.entries[entry] == "" {
			delete(s.health, entry)
			_ = os.Remove(file) // it rarely exists
			continue
		}

		if s.health[entry] == nil {
			s.health[entry] = &health{}
		}
		list = append(list, &sender{
			cfg: s.cfg, entry: entry, entries: s.entries, health: s.health[entry], backlog: backlog{logs: s.cfg.Logs, file: file},
		})
	}
	return list
}

// Findings reports the receivers that fail, and the lines that were lost.
func (s *Shipper) Findings(context.Context) (list []finding.Finding, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, entry := range receiverEntries {
		if h := s.health[entry]; h != nil {
			list = append(list, h.findings(entry)...)
		}
	}
	return list, nil
}
