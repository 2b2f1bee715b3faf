package updater

import (
	"context"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/peer"
)

// Config connects an updater to its peer. All fields are required.
type Config struct {
	Query    func(context.Context, func(*peer.Core)) error
	Commit   func(context.Context, Change) error
	Registry Registry
	Now      func() time.Time
}

// Change is an edit of one deployment.
type Change struct {
	Edit    peer.Edit
	Message string
	// Snapshot says that the volumes concerned need snapshots first.
	Snapshot bool
}

// Updater updates all deployments, one after the other, while its machine is the first reachable voter.
type Updater struct {
	cfg Config

	// Only Round uses these fields.
	tags       tags
	privileges access.Privileges
	memory     map[string]*memory // by the identity of the deployment

	mu    sync.Mutex // guards found
	found []finding.Finding
}

// memory is the state of one deployment that a restart may lose.
type memory struct {
	window window
	// obstacle says why the last attempt failed, or is nil. The attempts have failed since blocked.
	obstacle error
	blocked  time.Time
	// failing is the revision of an update that was seen to fail. A pod that crashes looks healthy now and then.
	failing uint64
}

// New returns an updater. It starts nothing.
func New(cfg Config) *Updater { return &Updater{cfg: cfg, tags: newTags(cfg.Registry)} }

// Run runs rounds until the context ends. Without deployments to update, it waits for the core's next turn.
func (u *Updater) Run(ctx context.Context, turned func() <-chan struct{}) error {
	const pause = 2 * time.Second
	for wake.After(ctx, pause) {
		next := turned()
		u.Round(ctx)
		if len(u.memory) == 0 && !wake.On(ctx, next) {
			break
		}
	}
	return nil
}

// Round takes the next step for each deployment. Failures become findings.
func (u *Updater) Round(ctx context.Context) {
	var keys []api.Key
	if u.cfg.Query(ctx, func(c *peer.Core) { keys = followers(c) }) != nil {
		return
	}

	var found []finding.Finding
	kept := map[string]*memory{}
	for _, key := range keys {
		var s *subject
		if u.cfg.Query(ctx, func(c *peer.Core) { s = subjectOf(c, key) }) != nil || s == nil {
			continue
		}

		m := u.memory[s.id]
		if m == nil {
			m = &memory{}
		}
		kept[s.id] = m
		u.step(ctx, s, m)
		found = append(found, findings(s, m, u.cfg.Now())...)
	}
	u.memory = kept

	u.mu.Lock()
	defer u.mu.Unlock()
	u.found = found
}

func (u *Updater) step(ctx context.Context, s *subject, m *memory) {
	now := u.cfg.Now()
	m.window.advance(s, now)

	var err error
	switch {
	case s.onTrial:
		err = u.judge(ctx, s, m)
	case m.window.isDue(now):
		err = u.check(ctx, s, &m.window)
	default:
		return
	}

	if m.obstacle == nil {
		m.blocked = now
	}
	m.obstacle = err
}

// Findings returns the findings of the last round.
func (u *Updater) Findings(context.Context) ([]finding.Finding, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.found), nil
}
