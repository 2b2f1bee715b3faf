package logs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

const (
	// hold is how long a live line waits for earlier lines of other machines.
	hold = 400 * time.Millisecond
	// lookEvery is the time between two looks for machines that have come or gone.
	lookEvery = 2 * time.Second
)

// ErrNoLog means that all machines have answered, and none has a selected log.
var ErrNoLog = errors.New("no machine has a log")

// Machine is a machine that may have selected logs.
type Machine struct {
	// Read calls each for the lines of the machine's stream.
	Read func(ctx context.Context, q Query, each func(*apiv1.LogLine) error) error
	// Absent says why the machine can't be asked, as in "m2 can't be reached". Read is not called then.
	Absent error
	// HasPods says that selected pods are placed on it. The stream is incomplete without such a machine.
	HasPods bool
}

// Merge is one stream of the lines of all machines.
type Merge struct {
	Query Query
	// Machines returns the machines by name.
	Machines func(context.Context) (map[string]Machine, error)
	// Send passes a line on. While it blocks, the machines wait too.
	Send func(*apiv1.LogLine) error
	// Wait keeps a stream that follows open although there is no log yet.
	Wait bool

	feeds   map[string]*feed
	running sync.WaitGroup
	arrived chan struct{} // capacity 1: a feed has changed
	counted bool          // all machines have told the size of their backlogs, or failed
	skip    int           // lines that are before the tail of the whole stream; none if negative
}

// Run sends the lines until all machines have ended, or, if the query follows, until the context ends. A machine that fails gets a
// notice. If it has selected pods, a stream that doesn't follow ends with the code MachineUnreachable.
func (m *Merge) Run(ctx context.Context) error {
	defer m.running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	m.feeds, m.arrived = map[string]*feed{}, make(chan struct{}, 1)
	var looked time.Time
	for ctx.Err() == nil {
		if looked.IsZero() || (m.Query.Follow && time.Since(looked) >= lookEvery) {
			looked = time.Now()
			if err := m.look(ctx); err != nil {
				return err
			}
		}

		pause, ended, err := m.step()
		if err != nil {
			return err
		}
		if ended {
			return m.verdict()
		}
		if pause > 0 {
			select {
			case <-ctx.Done():
			case <-m.arrived:
			case <-time.After(pause):
			}
		}
	}
	return ctx.Err()
}

// look starts to read the machines that are new or have failed, and stops those that are gone.
func (m *Merge) look(ctx context.Context) error {
	machines, err := m.Machines(ctx)
	if err != nil {
		return err
	}

	for name, machine := range machines {
		f := m.feeds[name]
		if f == nil {
			f = newFeed(name, m.Query, m.arrived)
			m.feeds[name] = f
		}
		f.hasPods = machine.HasPods
		f.keepReading(ctx, machine, m.counted, &m.running)
	}
	for name, f := range m.feeds {
		if _, listed := machines[name]; !listed {
			f.keepReading(ctx, Machine{Absent: errLeft}, m.counted, &m.running)
		}
	}
	return nil
}

// step sends the next line, or returns how long to wait for it.
func (m *Merge) step() (pause time.Duration, ended bool, err error) {
	var next *feed
	var first state
	awaited, full, open := false, false, 0
	for _, f := range m.feeds {
		s := f.state()
		m.skip -= s.short
		if s.notice != nil {
			if err := m.Send(s.notice); err != nil {
				return 0, false, err
			}
		}

		awaited, full = awaited || (s.inBacklog && s.line == nil), full || s.full
		if s.reading {
			open++
		}
		if s.line != nil && (next == nil || isBefore(s.line, first.line)) {
			next, first = f, s
		}
	}
	if awaited {
		return lookEvery, false, nil
	}

	if !m.counted && !m.count() && m.Query.Follow && !m.Wait {
		return 0, true, nil
	}
	if next == nil {
		return lookEvery, open == 0 && !m.Query.Follow, nil
	}
	if rest := hold - time.Since(first.arrived); rest > 0 && first.live && !full && open > 1 {
		return rest, false, nil
	}

	next.pop()
	if m.skip > 0 && !first.live {
		m.skip--
		return 0, false, nil
	}
	return 0, false, m.Send(first.line)
}

func isBefore(a, b *apiv1.LogLine) bool {
	return a.GetTimeNs() < b.GetTimeNs() || (a.GetTimeNs() == b.GetTimeNs() && a.GetMachine() < b.GetMachine())
}

// count finds out where the tail begins. It reports whether any machine may have a log.
func (m *Merge) count() (found bool) {
	total := 0
	for _, f := range m.feeds {
		backlog, hasLog, failed := f.outcome()
		total += backlog
		found = found || hasLog || (failed && f.hasPods)
	}

	m.counted = true
	if m.Query.Tail > 0 && !m.Query.TailEach {
		m.skip += total - m.Query.Tail
	}
	return found
}

func (m *Merge) verdict() error {
	var lacking []string
	found := false
	for _, name := range slices.Sorted(maps.Keys(m.feeds)) {
		_, hasLog, failed := m.feeds[name].outcome()
		found = found || hasLog
		if failed && (hasLog || m.feeds[name].hasPods) {
			lacking = append(lacking, name)
		}
	}

	switch {
	case len(lacking) > 0:
		return api.Errorf(api.MachineUnreachable, "the output is incomplete: it lacks the pods on %s", strings.Join(lacking, ", "))
	case !found:
		return ErrNoLog
	}
	return nil
}
