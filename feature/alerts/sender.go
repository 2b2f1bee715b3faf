package alerts

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/alerts/decide"
	"starling.dev/starling/feature/alerts/notify"
	"starling.dev/starling/feature/diagnose/explain"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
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

	mu       sync.Mutex         // guards the map, and the field used of each memory
	memories map[string]*memory // by the identity of the alert
}

// memory holds a sender's state of an alert that is not in the log.
type memory struct {
	used time.Time // the beginning of the last round

	mu      sync.Mutex // held during a round; guards the fields below
	tracker decide.Tracker
	// unsaved is the latest ledger if the log may lack it because of [Sender.SendUnsaved], or zero.
	unsaved decide.Ledger
	// words holds the latest description of each problem with an entry, by ID.
	words map[string]finding.Problem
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
	return s.run(ctx, in, false)
}

// SendUnsaved runs a round of an alert while the core can't write, and so runs no steps. The ledger stays in memory until
// [Sender.SendAlerts] has stored it. There is no heartbeat, since the sender may miss what happens on other machines.
func (s *Sender) SendUnsaved(ctx context.Context, in lifecycle.Inputs) error {
	_, err := s.run(ctx, in, true)
	return err
}

func (s *Sender) run(ctx context.Context, in lifecycle.Inputs, unsaved bool) (lifecycle.Outputs, error) {
	m := s.memoryOf(in.ID)
	m.mu.Lock()
	defer m.mu.Unlock()

	stored, err := s.cfg.Stored(ctx, in.Key)
	if err != nil {
		return nil, fmt.Errorf("read the alert: %w", err)
	}
	ledger := decide.Merge(append(stored.Ledgers, m.unsaved))
	if !unsaved && decide.Merge(stored.Ledgers).Includes(m.unsaved) {
		m.unsaved = decide.Ledger{}
	}

	r := round{
		cfg: s.cfg, memory: m, spec: alert.SpecOf(in.Key, in.Fields), status: alert.StatusOf(in.Previous),
		catalog: stored.Catalog, entries: ledger.Entries, waits: ledger.Waits,
	}
	r.status.Sender = in.Machine
	if m.settings != stored.Settings {
		m.settings, m.beaten = stored.Settings, time.Time{}
		m.tracker.Hurry()
	}

	if !unsaved {
		r.checkFormat(ctx)
		r.test(ctx)
	}
	if stored.Synced || s.cfg.Now().Sub(s.started) > catchUp {
		if err := r.announce(ctx, &s.surveys); err != nil {
			return nil, fmt.Errorf("look for problems: %w", err)
		}
	}
	if !unsaved && (r.spec.Form == "" || m.tracker.Measures()) {
		r.beat(ctx)
	}

	out, behind := r.summary().Fields(), m.unsaved.Versions != nil
	if behind || !slices.Equal(r.entries, ledger.Entries) || !slices.Equal(r.waits, ledger.Waits) {
		next := ledger.Next(in.Machine, r.entries)
		next.Waits = r.waits
		maps.Copy(out, next.Fields(api.Child(alert.FieldLedgers, in.Machine)))
		if unsaved || behind {
			m.unsaved = next
		}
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
