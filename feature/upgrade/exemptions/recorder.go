package exemptions

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Author names the recorder in histories. No user can have such a name.
const Author = "loop-" + program

const program = "upgrade"

// Core reads and writes the cluster's objects.
type Core interface {
	Query(context.Context, func(*peer.Core)) error
	Write(context.Context, peer.Write) (peer.Answer, error)
}

// Recorder writes the exemptions of an upgrade. All fields are required.
type Recorder struct {
	Core Core
	// Commit writes a change, if a majority of the voters has the same revisions of some objects as this machine.
	Commit func(ctx context.Context, change projects.Change, basis []api.Key) error
	Log    *slog.Logger
}

// Begin writes the exemption [exemption.Upgrade] if this manager comes from an earlier release. The machine must not
// report its feature level before that has succeeded. It needs no majority, since every machine covers everything until then.
func (r Recorder) Begin(ctx context.Context) error {
	var due bool
	err := r.Core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		due = !exemption.Exists(cluster, exemption.Upgrade()) && leavesEarlierRelease(cluster, c.Self().Name)
	})
	if err != nil || !due {
		return err
	}

	answer, err := r.Core.Write(ctx, peer.Write{
		Author: api.ProgramAuthor + program, Message: "keep the earlier defaults during the upgrade",
		Edits: []peer.Edit{{Kind: peer.EditApply, Key: exemption.Upgrade(), Fields: api.Fields{}}},
	})
	if err == nil && answer.Err != nil {
		err = answer.Err
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", exemption.Upgrade(), err)
	}
	return nil
}

// leavesEarlierRelease reports whether a manager is the first to be upgraded, or has restored the backup of an earlier release.
func leavesEarlierRelease(c lifecycle.Cluster, self string) bool {
	if c.Member(self).Untrusted {
		return false
	}

	var anyBehind, hasCompany bool
	for _, m := range c.Objects("Machine") {
		name, status := m.Key.Name, m.Status()
		behind := level.Lacks(status, level.Privacy)
		if name == self && status.Has("status.version") {
			return behind && exemption.NoManagerUpgraded(c)
		}
		anyBehind = anyBehind || (behind && !c.Member(name).Untrusted)
		hasCompany = hasCompany || (name != self && c.Belongs(name))
	}
	return anyBehind && !hasCompany
}

// Run takes the steps of an upgrade's end until the context ends. Outside of an upgrade, it waits for the core's next turn.
func (r Recorder) Run(ctx context.Context, turned func() <-chan struct{}) error {
	const pause = 2 * time.Second
	for syncs.After(ctx, pause) {
		next := turned()
		if !r.round(ctx) && !syncs.Await(ctx, next) {
			break
		}
	}
	return nil
}

// round takes the next step if this machine leads, and reports whether an upgrade is unfinished. A failed step is retried.
func (r Recorder) round(ctx context.Context) (unfinished bool) {
	var change projects.Change
	var basis []api.Key
	err := r.Core.Query(ctx, func(c *peer.Core) {
		cluster := c.Cluster(nil)
		unfinished = exemption.Exists(cluster, exemption.Upgrade())
		if unfinished && projects.Leads(c) && level.Behind(cluster, level.Privacy) == "" {
			change, basis = nextStep(cluster, exemption.Topics())
		}
	})
	if err == nil && len(change.Edits) > 0 {
		err = r.Commit(ctx, change, basis)
	}
	if err != nil && ctx.Err() == nil {
		r.Log.Warn("record the exemptions of the upgrade", "error", err)
	}
	return unfinished
}

// nextStep returns the change that covers all present uses. If they are covered, it ends the exemption for everything. That is a
// change of its own, which waits for the voters to have the others, since machines may get the parts of one change in any order.
func nextStep(c lifecycle.Cluster, topics []exemption.Topic) (change projects.Change, basis []api.Key) {
	basis = []api.Key{exemption.Upgrade()}
	needed := exemption.Needed(c, topics)
	maps.DeleteFunc(needed, func(key api.Key, _ api.Fields) bool { return fork.Is(c, key.Namespace) }) // its fence is stricter
	for _, key := range slices.SortedFunc(maps.Keys(needed), api.Key.Compare) {
		change.Edits = append(change.Edits, peer.Edit{Kind: peer.EditApply, Key: key, Fields: needed[key]})
	}
	if len(change.Edits) > 0 {
		change.Message = "keep the earlier defaults for what exists"
		return change, basis
	}

	for _, o := range c.Objects(exemption.KindName) {
		basis = append(basis, o.Key)
	}
	change.Message = "all machines are upgraded"
	change.Edits = []peer.Edit{{Kind: peer.EditDelete, Key: exemption.Upgrade()}}
	return change, basis
}
