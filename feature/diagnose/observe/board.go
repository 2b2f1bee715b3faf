package observe

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
)

// Config connects a board to its peer. All fields but Untrusted are required.
type Config struct {
	Checks []Check
	// Machines returns this machine's name, and the names of the other members that can be called. They count as
	// connected here, although most members of a large cluster have no open connection.
	Machines func(context.Context) (self string, others []string, err error)
	// Call makes the API call Observe at another member.
	Call func(ctx context.Context, machine string, req *apiv1.ObserveRequest) (*apiv1.Observations, error)
	Now  func() time.Time
	// Untrusted reports whether a machine has the rank member. It must not block.
	Untrusted func(machine string) bool
}

// Board holds the findings of this machine and of the connected ones. Its methods may be called concurrently.
type Board struct {
	cfg   Config
	run   uint64 // identifies this run of the peer
	local *local

	mu      sync.Mutex                 // guards the maps below, and their values
	others  map[string]*member         // only connected machines
	stopped map[string]finding.Finding // of machines that are no longer connected
}

// member is a board's record of another machine.
type member struct {
	// report is its latest one, within the limits; nil if none has arrived.
	report *report
	// ahead is how far its clock is ahead of this machine's; known if timed is set.
	ahead time.Duration
	timed bool
	// told is the version of this machine's findings that it has, plus 1; 0 if it has none.
	told uint64
	// asked is when the last exchange with it ended, and failure that exchange's error.
	asked   time.Time
	failure error
	// connected lists the machines to which it was connected at that exchange.
	connected []string
}

// report holds the findings of another machine. run and version order its reports.
type report struct {
	run, version uint64
	found        []finding.Finding
}

// The timing of the exchange.
const (
	// tick is the time between two rounds, each of which runs the due checks and spreads changes.
	tick = 10 * time.Second
	// shortestTick is the least time between two rounds if a check announces changes.
	shortestTick = time.Second
	// recheck is the time between two exchanges without a change. Each goes to one machine, so the load does not grow with the cluster.
	recheck = time.Minute
	// lookPatience is how long a caller waits for the checks, and longestLook how long they may run.
	lookPatience, longestLook = 5 * time.Second, time.Minute
	// patience is how long another machine may take to answer.
	patience = lookPatience + 2*time.Second
	// atOnce bounds the concurrent calls.
	atOnce = 32
)

// New returns an empty board. Run keeps it up to date.
func New(cfg Config) *Board {
	if cfg.Untrusted == nil {
		cfg.Untrusted = func(string) bool { return false }
	}
	return &Board{
		cfg: cfg, run: rand.Uint64(), local: newLocal(cfg.Checks), others: map[string]*member{}, stopped: map[string]finding.Finding{},
	}
}

// Run runs the checks and spreads their findings until the context ends.
func (b *Board) Run(ctx context.Context) error {
	changed := make(chan struct{}, 1) // a token stands for all changes since the last round
	var forwarders sync.WaitGroup
	defer forwarders.Wait()
	for _, c := range b.cfg.Checks {
		if c.Changed == nil {
			continue
		}
		forwarders.Go(func() {
			for syncs.Await(ctx, c.Changed) {
				syncs.Signal(changed)
			}
		})
	}

	for syncs.After(ctx, shortestTick) {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(tick - shortestTick):
		}
		b.Round(ctx)
	}
	return nil
}

// Round runs the checks that are due, and exchanges findings with the machines that lack this one's.
func (b *Board) Round(ctx context.Context) {
	self, others, err := b.machines(ctx)
	if err != nil {
		return // the core does not answer; the next round tries again
	}
	b.runChecks(ctx, self, nil)
	b.exchange(ctx, b.due(others), nil)
}

// machines is like Config.Machines, and forgets the machines that are not connected, except for their stop notices. Their
// other findings are out of date.
func (b *Board) machines(ctx context.Context) (self string, others []string, err error) {
	self, others, err = b.cfg.Machines(ctx)
	if err != nil {
		return "", nil, err
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for name, m := range b.others {
		if slices.Contains(others, name) {
			continue
		}
		delete(b.others, name)
		if f, ok := m.stopNotice(); ok {
			b.stopped[name] = f
		}
	}
	for _, name := range others {
		b.memberLocked(name)
		delete(b.stopped, name)
	}
	return self, others, nil
}

func (b *Board) memberLocked(name string) *member {
	if b.others[name] == nil {
		b.others[name] = &member{}
	}
	return b.others[name]
}

// due returns the machines that lack this one's findings, that did not answer, or whose clock differs. If there are none, it may
// return the one that was asked longest ago.
func (b *Board) due(others []string) (list []string) {
	_, version := b.local.current()
	b.mu.Lock()
	defer b.mu.Unlock()

	var oldest string
	var latest time.Time
	for _, name := range others {
		m := b.memberLocked(name)
		unsure := m.failure != nil || m.ahead.Abs() > maxSkew
		if m.told != version+1 || unsure {
			list = append(list, name)
		}
		if oldest == "" || m.asked.Before(b.others[oldest].asked) {
			oldest = name
		}
		if m.asked.After(latest) {
			latest = m.asked
		}
	}

	if len(list) == 0 && oldest != "" && b.cfg.Now().Sub(latest) >= recheck {
		return []string{oldest}
	}
	return list
}

// Scope selects the machines that are to run their checks at once.
type Scope struct {
	Machines []string
	All      bool
	// About is the object of `peer why`, or zero. See [Check.Probe].
	About api.Key
}

// demand asks a machine to run all its checks at once. Without one, it runs those that are due.
type demand struct{ about api.Key }

func (s Scope) has(machine string) bool { return s.All || slices.Contains(s.Machines, machine) }

// Refresh has the machines in a scope run their checks, and waits for their findings. It also asks the other machines of which
// the board knows nothing yet.
func (b *Board) Refresh(ctx context.Context, scope Scope) error {
	self, others, err := b.machines(ctx)
	if err != nil {
		return err
	}

	var fresh, unknown []string
	b.mu.Lock()
	for _, name := range others {
		if m := b.memberLocked(name); scope.has(name) {
			fresh = append(fresh, name)
		} else if m.asked.IsZero() && m.report == nil {
			unknown = append(unknown, name)
		}
	}
	b.mu.Unlock()

	var all sync.WaitGroup
	all.Go(func() { b.exchange(ctx, fresh, &demand{scope.About}) })
	all.Go(func() { b.exchange(ctx, unknown, nil) })
	if scope.has(self) {
		b.runChecks(ctx, self, &demand{scope.About})
	}
	all.Wait()
	return nil
}

// runChecks runs the due checks, or with fresh all of them, and waits for a while. Checks that take longer go on, and their earlier
// findings stand meanwhile.
func (b *Board) runChecks(ctx context.Context, self string, fresh *demand) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), longestLook)
		defer cancel()
		b.local.look(limited, self, b.cfg.Now, fresh)
	}()

	waiting, cancel := context.WithTimeout(ctx, lookPatience)
	defer cancel()
	syncs.Await(waiting, done)
}

// Synchronize exchanges findings with all connected machines, without new checks. That shows whose clock is wrong.
func (b *Board) Synchronize(ctx context.Context) error {
	_, others, err := b.machines(ctx)
	b.exchange(ctx, others, nil)
	return err
}

// exchange sends this machine's findings to other machines, and stores theirs.
func (b *Board) exchange(ctx context.Context, machines []string, fresh *demand) {
	syncs.Each(machines, atOnce, func(name string) {
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()

		mine := b.report(name)
		req := &apiv1.ObserveRequest{Mine: mine, Fresh: fresh != nil}
		if fresh != nil && fresh.about.Name != "" {
			req.About = rpc.KeyTo(fresh.about)
		}
		theirs, err := b.cfg.Call(limited, name, req)
		if ctx.Err() == nil {
			b.record(name, mine.Version, theirs, err)
		}
	})
}

func (b *Board) record(name string, told uint64, theirs *apiv1.Observations, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	m := b.memberLocked(name)
	m.asked, m.failure = b.cfg.Now(), err
	m.connected = nil
	if !b.cfg.Untrusted(name) {
		m.connected = theirs.GetConnected()[:min(len(theirs.GetConnected()), maxConnected)]
	}
	if err == nil {
		m.take(name, theirs, m.asked, b.cfg.Untrusted(name))
	}
	if err == nil {
		m.told = told + 1
	}
}

// report returns this machine's findings for another machine.
func (b *Board) report(to string) *apiv1.Observations {
	found, version := b.local.current()
	if b.cfg.Untrusted(to) {
		found = aboutMachines(found)
	}
	slices.SortStableFunc(found, func(x, y finding.Finding) int { // so that the limit drops the least severe ones
		return cmp.Compare(y.Severity, x.Severity)
	})
	return &apiv1.Observations{
		Findings: Report(found[:min(len(found), maxFindings)]), TimeMs: b.cfg.Now().UnixMilli(), Version: version, Run: b.run,
	}
}

// Serve answers the call Observe of another member. The caller has established that member's name.
func (b *Board) Serve(ctx context.Context, from string, req *apiv1.ObserveRequest) (*apiv1.Observations, error) {
	if req.GetMine() != nil {
		b.mu.Lock()
		b.memberLocked(from).take(from, req.GetMine(), b.cfg.Now(), b.cfg.Untrusted(from))
		b.mu.Unlock()
	}

	self, others, err := b.cfg.Machines(ctx)
	if err != nil {
		return nil, err
	}
	if req.GetFresh() && !b.cfg.Untrusted(from) { // it could keep the checks running
		b.runChecks(ctx, self, &demand{rpc.KeyOf(req.GetAbout())})
	}
	r := b.report(from)
	r.Findings, r.Connected = append(Report(b.local.stuck(self, b.cfg.Now())), r.Findings...), others
	return r, nil
}
