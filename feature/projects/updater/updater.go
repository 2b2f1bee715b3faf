package updater

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Config connects an updater to its peer. All fields are required.
type Config struct {
	Query func(context.Context, func(*peer.Core)) error
	// Commit writes a change, if a majority of the voters has the same revisions of some objects as this machine.
	Commit   func(ctx context.Context, change projects.Change, basis []api.Key) error
	Registry Registry
	Now      func() time.Time
}

// Updater updates all deployments with a schedule, while its machine is the first reachable voter.
type Updater struct {
	cfg  Config
	tags *tags
	// privileges is used only in the core's turns.
	privileges auth.Privileges
	// writing has a lock for each project, so that its updates see each other's snapshots.
	writing syncs.KeyedMutex

	mu     sync.Mutex         // guards memory, and the fields busy and found of its values
	memory map[string]*memory // by the identity of the deployment
}

// memory is the state of one deployment that a restart may lose.
type memory struct {
	// busy means that a step of its group runs. Only that step uses the other fields, except found.
	busy  bool
	found []finding.Finding

	window window
	// obstacle says why the last attempt failed, or is nil. The attempts have failed since blocked.
	obstacle error
	blocked  time.Time
}

// New returns an updater. It starts nothing.
func New(cfg Config) *Updater { return &Updater{cfg: cfg, tags: newTags(cfg.Registry)} }

// Run runs rounds until the context ends. Without deployments to update, it waits for the core's next turn.
func (u *Updater) Run(ctx context.Context, turned func() <-chan struct{}) error {
	const pause = 2 * time.Second
	var steps sync.WaitGroup
	defer steps.Wait()

	for syncs.After(ctx, pause) {
		next := turned()
		if !u.Round(ctx, steps.Go) && !syncs.Await(ctx, next) {
			break
		}
	}
	return nil
}

// Round starts the next step of each group whose last one has ended, and reports whether there are groups. So a slow registry holds
// up only those that use it. Failures become findings.
func (u *Updater) Round(ctx context.Context, start func(func())) bool {
	var all []*subject
	if u.cfg.Query(ctx, func(c *peer.Core) { all = followers(c) }) != nil {
		return false
	}

	for _, g := range u.claim(all) {
		start(func() {
			u.step(ctx, g)
			u.release(g)
		})
	}
	return len(all) > 0
}

// claim gives the deployments their memories, and returns the groups that are not busy.
func (u *Updater) claim(all []*subject) (free []group) {
	u.mu.Lock()
	defer u.mu.Unlock()

	kept := map[string]*memory{}
	for _, s := range all {
		if s.memory = u.memory[s.id]; s.memory == nil {
			s.memory = &memory{}
		}
		kept[s.id] = s.memory
	}
	u.memory = kept

	free = slices.DeleteFunc(groupsOf(all), func(g group) bool { return slices.ContainsFunc(g, func(s *subject) bool { return s.busy }) })
	for _, s := range slices.Concat(free...) {
		s.busy = true
	}
	return free
}

func (u *Updater) release(g group) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range g {
		s.busy, s.memory.found = false, findings(s, u.cfg.Now())
	}
}

func (u *Updater) step(ctx context.Context, g group) {
	now := u.cfg.Now()
	var due group
	for _, s := range g {
		s.window.advance(s, now)
		if s.window.isDue(now) {
			due = append(due, s)
		}
	}
	if len(due) == 0 {
		return
	}

	err := u.check(ctx, g, due)
	for _, s := range due {
		if s.obstacle == nil {
			s.blocked = now
		}
		s.obstacle = err
	}
}

// Findings returns the findings of the last steps.
func (u *Updater) Findings(context.Context) (list []finding.Finding, _ error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, m := range slices.Collect(maps.Values(u.memory)) {
		list = append(list, m.found...)
	}
	slices.SortStableFunc(list, func(a, b finding.Finding) int { return a.Object.Compare(b.Object) })
	return list, nil
}
