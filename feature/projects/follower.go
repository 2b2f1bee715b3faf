package projects

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/projects/rollback"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/project/verdict"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

const (
	// longestTrial is how long a deploy is followed. An update is followed for as long as its deployments are on trial.
	longestTrial = 24 * time.Hour
	// lateRecords is how long a record may take to arrive, or how far a clock may be off.
	lateRecords = time.Hour
	// stale is the age at which a revision that is first seen is no longer undone. It may have worked until then.
	stale = 15 * time.Minute
	// minStall is the least time for which a rollout may make no progress.
	minStall = 2 * time.Minute
)

// Author names the follower in histories. No user can have such a name.
const Author = "loop-trial"

// Follower ends the trials of all projects, while its machine is the first reachable voter. Only one goroutine may use it.
type Follower struct {
	Query func(context.Context, func(*peer.Core)) error
	// Commit writes a change, if a majority of the voters has the same revisions of some objects as this machine.
	Commit func(ctx context.Context, change Change, basis []api.Key) error

	trials map[string]*trial // by change set
	read   time.Time         // when the notes were last read; zero while another machine leads
}

// trial is the state of one revision that a restart may lose.
type trial struct {
	// namespace is its only project, or "" if that is unknown. keys are those of its parts.
	namespace string
	keys      []api.Key
	// recorded is its outcome so far, or "". After Failed it is not undone, since a person may be deciding, but it may yet work.
	recorded verdict.State
	// expires is zero for an update. stall is the time for which it may make no progress.
	expires time.Time
	stall   time.Duration
	// seen is when it was first seen, or last held back, and progress when it was last at work.
	seen, progress time.Time
	// later is the last change that has overtaken it. Its trouble before that no longer counts.
	later crdt.ID
	// failedAt is when it was first seen to fail since that change, or zero.
	failedAt time.Time
}

// Run runs rounds until the context ends. Without trials, it waits for the core's next turn.
func (f *Follower) Run(ctx context.Context, turned func() <-chan struct{}) error {
	const pause = 2 * time.Second
	for syncs.After(ctx, pause) {
		next := turned()
		if !f.Round(ctx) && !syncs.Await(ctx, next) {
			break
		}
	}
	return nil
}

// Round takes the next step in each trial, and reports whether there was any. A change that can't be written is retried.
func (f *Follower) Round(ctx context.Context) (busy bool) {
	if f.Query(ctx, f.discover) != nil {
		return false
	}

	busy = f.settle(ctx)
	for _, set := range slices.Sorted(maps.Keys(f.trials)) {
		t := f.trials[set]
		if t.recorded != "" && t.recorded != verdict.Failed {
			continue
		}

		var change Change
		var due bool
		err := f.Query(ctx, func(c *peer.Core) { change, due = t.step(c, set) })
		if err == nil && due && f.Commit(ctx, change, t.keys) == nil {
			t.recorded = change.Record.Outcome
		}
		busy = true
	}
	return busy
}

// settle settles the projects with concurrent change sets, and reports whether there were any.
func (f *Follower) settle(ctx context.Context) bool {
	var changes []Change
	_ = f.Query(ctx, func(c *peer.Core) { // the next round tries again
		if !Leads(c) {
			return
		}
		for _, name := range Unsettled(c) {
			change, _ := Settle(c, name)
			changes = append(changes, change)
		}
	})

	for _, change := range changes {
		_ = f.Commit(ctx, change, nil) // likewise
	}
	return len(changes) > 0
}

// discover adds the trials that have begun, and learns of the outcomes that commands have recorded.
func (f *Follower) discover(c *peer.Core) {
	now := c.Cluster(nil).Now()
	if !Leads(c) {
		f.trials, f.read = nil, time.Time{}
		return
	}

	from := f.read
	if f.read.IsZero() || f.read.After(now) || now.Sub(f.read) > longestTrial {
		f.trials, from = map[string]*trial{}, now.Add(-longestTrial)
	}
	f.read = now

	notes := notesSince(c, from)
	for _, e := range slices.Concat(slices.Collect(maps.Values(notes.begun)), slices.Collect(maps.Values(notes.ended))) {
		// A revision that was left in place after a failure may yet work, even if it was never on trial.
		if set := cmp.Or(e.Ends, setOf(e)); (e.TrialMs > 0 || e.Outcome == verdict.Failed) && f.trials[set] == nil {
			f.trials[set] = &trial{
				namespace: e.Namespace, seen: now, progress: now,
				expires: timeOf(e).Add(longestTrial), stall: time.Duration(e.TrialMs) * time.Millisecond,
			}
		}
	}
	updates := f.discoverUpdates(c, now)

	for set, t := range f.trials {
		if !updates[set] && now.After(t.expires) {
			delete(f.trials, set)
		} else if end := notes.End(set); end.Ends != "" && !updates[set] && t.recorded != verdict.Replaced {
			t.recorded = end.Outcome
		}
	}
}

// discoverUpdates adds the updates that are on trial, and returns their change sets.
func (f *Follower) discoverUpdates(c *peer.Core, now time.Time) map[string]bool {
	sets := map[string]bool{}
	for _, o := range c.Objects("Deployment") {
		if !o.Fields.Has(update.FieldTrial) {
			continue
		}
		seen, _ := c.See(o.Key)
		last := LastUpdate(seen.Folded)
		if !last.IsOnTrial() {
			continue
		}

		set := rollback.SetOf(last.Rev)
		if f.trials[set] == nil {
			f.trials[set] = &trial{namespace: o.Key.Namespace, seen: now, progress: now}
		}
		if !sets[set] { // a deployment that is still on trial keeps it open
			f.trials[set].recorded = ""
		}
		if last.State == verdict.Failed {
			f.trials[set].recorded = verdict.Failed
		}
		sets[set] = true
	}
	return sets
}

// revision returns the trial's revision. It looks through the whole project only if it lacks the keys of the parts.
func (t *trial) revision(c *peer.Core, set string) (Revision, bool) {
	if t.keys == nil {
		t.keys = slices.DeleteFunc(c.Keys(), func(key api.Key) bool {
			return t.namespace != "" && key.Namespace != "" && key.Namespace != t.namespace
		})
	}
	r, found := findAmong(c, set, t.keys)
	t.keys = r.Keys()
	return r, found
}

// step returns the change that ends a trial, if one is due.
func (t *trial) step(c *peer.Core, set string) (change Change, due bool) {
	r, found := t.revision(c, set)
	if found && !peer.OrderOf(c, r.namespace()).IsSettled() { // its pods may have a mixture of specs
		return change, false
	}

	now, later, isUpdate := c.Cluster(nil).Now(), r.laterChange(c), len(r.updatesOnTrial()) > 0
	if !found || (later.Stamp > 0 && !isUpdate) { // an update has to end, since it holds up the next
		t.recorded = verdict.Replaced
		return change, false
	}
	if later.Change != t.later {
		t.later = later.Change
		t.progress = now
		t.failedAt = time.Time{}
	}

	v := r.Judge(c, Patience{Idle: now.Sub(t.progress), Limit: max(t.stall, minStall)})
	if v.State != verdict.Waiting && !v.State.HasFailed() {
		t.progress = now
	}
	if v.State == verdict.Held { // so it grows stale
		t.seen = now
	}

	switch {
	case v.State == verdict.Worked, v.State == verdict.Held && t.recorded == "" && r.worksInPart(c, isUpdate):
		return r.pass(), true
	case t.recorded == verdict.Failed || !v.State.HasFailed():
		return change, false
	}

	if t.failedAt.IsZero() {
		t.failedAt = now
	}
	t.keys = nil // some parts may have arrived after the first
	r, _ = t.revision(c, set)
	isFresh := t.seen.Sub(r.Time()) < stale && now.Sub(t.failedAt) < stale // the way back may have been refused until now
	change, fault := r.Fail(c, v.Reason, isFresh)
	return change, fault == nil // the histories were just read, so they have all revisions
}

// worksInPart reports whether a revision has worked in the workloads that people don't hold back. One that they have interrupted may be
// the one that fails. An update passes all the same, since its trial holds up the next.
func (r Revision) worksInPart(c *peer.Core, isUpdate bool) bool {
	var running []workload
	for _, w := range r.workloads(c) {
		if !w.isIdle() {
			running = append(running, w)
		} else if w.isInterrupted(r) && !isUpdate {
			return false
		}
	}
	return len(running) > 0 && judge(c, running, r.Time(), Patience{}).State == verdict.Worked
}

// Leads reports whether this machine is the first reachable voter, which updates deployments and follows trials.
func Leads(c *peer.Core) bool {
	cluster := c.Cluster(nil)
	if !cluster.Member(c.Self().Name).Voter {
		return false
	}
	alive := slices.DeleteFunc(Voters(cluster), func(name string) bool { return !cluster.Member(name).Alive })
	return slices.Index(alive, c.Self().Name) == 0 && !deployment.Isolated(cluster)
}

// Voters returns the names of the voters, sorted.
func Voters(c lifecycle.Cluster) (names []string) {
	for _, m := range c.Objects("Machine") {
		if c.Member(m.Key.Name).Voter {
			names = append(names, m.Key.Name)
		}
	}
	slices.Sort(names)
	return names
}
