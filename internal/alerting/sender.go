package alerting

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/alerting/decide"
	"starling.dev/starling/internal/alerting/notify"
	"starling.dev/starling/internal/explain"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle"
)

// Config connects a sender to its peer. All fields but Client are required.
type Config struct {
	// Cluster is the cluster's ID.
	Cluster string
	// Stored returns an alert as the log has it.
	Stored func(context.Context, api.Key) (Stored, error)
	// Survey returns the problems that the viewers of a namespace may read, or with "" all.
	Survey func(ctx context.Context, namespace string) (explain.Survey, error)
	// Secret returns a value of a secret, or "" if it does not exist.
	Secret func(ctx context.Context, key api.Key, name string) (string, error)
	Now    func() time.Time
	Client notify.Client
}

// Sender implements [alert.Sender]. The rounds of different alerts may run concurrently.
type Sender struct {
	cfg     Config
	started time.Time
	surveys surveys

	mu       sync.Mutex         // guards the map. Only an alert's round uses its memory, apart from the field used.
	memories map[string]*memory // by the identity of the alert
}

// memory holds what a sender knows about an alert beside the log.
type memory struct {
	used    time.Time // the beginning of the last round
	tracker decide.Tracker
	// words holds the latest description of each problem with an entry, by ID.
	words map[string]explain.Problem
	// overflow is the number of problems that had no room in the last round.
	overflow int
	settings string    // see [Stored.Settings]
	beaten   time.Time // the last attempt at a heartbeat
}

const (
	// catchUp is how long after its start a peer waits for the others' state, which may have later ledgers.
	catchUp = 30 * time.Second
	// keepMemory is how long the memory of an alert outlasts its last round here.
	keepMemory = time.Hour
)

// New returns a sender.
func New(cfg Config) *Sender {
	return &Sender{cfg: cfg, started: cfg.Now(), memories: map[string]*memory{}}
}

// SendAlerts runs one round. It fails only if the core does not answer.
func (s *Sender) SendAlerts(ctx context.Context, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	stored, err := s.cfg.Stored(ctx, in.Key)
	if err != nil {
		return nil, fmt.Errorf("read the alert: %w", err)
	}

	ledger := decide.Merge(stored.Ledgers)
	r := round{
		cfg: s.cfg, memory: s.memoryOf(in.ID), spec: alert.SpecOf(in.Key, in.Fields), status: alert.StatusOf(in.Previous),
		entries: ledger.Entries,
	}
	r.status.Sender = in.Machine
	if r.memory.settings != stored.Settings {
		r.memory.settings, r.memory.beaten = stored.Settings, time.Time{}
		r.memory.tracker.Hurry()
	}

	r.test(ctx)
	if stored.Synced || s.cfg.Now().Sub(s.started) > catchUp {
		if err := r.announce(ctx, &s.surveys); err != nil {
			return nil, fmt.Errorf("look for problems: %w", err)
		}
	}
	r.beat(ctx)

	out := r.summary().Fields()
	if !slices.Equal(r.entries, ledger.Entries) {
		maps.Copy(out, ledger.Next(in.Machine, r.entries).Fields(api.Child(alert.FieldLedgers, in.Machine)))
	}
	return out, nil
}

func (s *Sender) memoryOf(id string) *memory {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := s.cfg.Now()
	maps.DeleteFunc(s.memories, func(_ string, m *memory) bool { return now.Sub(m.used) > keepMemory })
	if s.memories[id] == nil {
		s.memories[id] = &memory{}
	}
	s.memories[id].used = now
	return s.memories[id]
}
