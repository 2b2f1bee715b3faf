package changes

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/projects"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/order"
)

// A whole change set gives a project one version, as a deploy, an apply of files, an update or a rollback does. Such sets are written in
// turn. The fields of other edits merge.

// settleTime bounds a settlement that a person waits for.
const settleTime = 30 * time.Second

// SetOf returns the set that writes a change of a project.
func SetOf(author string, change projects.Change) Set {
	set := Set{Author: author, Message: change.Message, Edits: change.Edits, Record: change.Record, Whole: change.Whole}
	if change.Snapshot {
		set.Snapshots = AllSnapshots
	}
	return set
}

// whole returns the entry of a whole change set, or nil for another.
func (s Set) whole() *order.Draft {
	if s.Whole != nil {
		return s.Whole
	}
	if s.OneOff {
		return nil
	}

	var keys []api.Key
	isWhole, specs := s.Record.TrialMs > 0, 0
	for _, e := range s.Edits {
		if e.Key == config.Key(e.Key.Namespace, config.Inventory) { // its files may also open other projects
			keys, isWhole = []api.Key{e.Key}, true
			break
		}

		keys = append(keys, e.Key)
		isWhole = isWhole || e.Undo || len(e.Fields.Keys(update.Images)) > 0
		if e.Kind == peer.EditApply {
			specs++
		}
	}

	name := projects.Of(keys)
	if name == "" || !(isWhole || (s.Authored && specs > 1)) {
		return nil
	}
	return &order.Draft{Project: name, Undoes: s.Record.Ends}
}

// heldTurn is the key of a context whose work has a turn. Its value is the project.
type heldTurn struct{}

// takeTurn waits for the turn of a change set, and settles its project. It returns the set's entry, which is nil if it needs no turn.
func (w Writer) takeTurn(ctx context.Context, set Set) (whole *order.Draft, end func()) {
	whole, end = set.whole(), func() {}
	if whole == nil || ctx.Value(heldTurn{}) == whole.Project {
		return whole, end
	}

	isOrdered := false
	_ = w.Read(ctx, func(c *peer.Core) *api.Error { // the write reports the error
		isOrdered = projects.IsOrdered(c) && peer.RefuseOnMember(c, "") == nil
		return nil
	})
	if !isOrdered && whole.Settles == nil {
		return nil, end
	}

	end = w.TakeTurn(ctx, whole.Project)
	if whole.Settles == nil {
		w.settle(whole.Project)
	}
	return whole, end
}

// settle writes the settlement of a project whose turn this machine has, if it needs one. It takes no right of the caller. If that
// fails, the core refuses the caller's set.
func (w Writer) settle(name string) {
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), heldTurn{}, name), settleTime)
	defer cancel()

	var change projects.Change
	var isDue bool
	err := w.Read(ctx, func(c *peer.Core) *api.Error {
		change, isDue = projects.Settle(c, name)
		return nil
	})
	if err == nil && isDue {
		_ = w.Settle(ctx, change) // see above
	}
}

// Settle writes a settlement. If its edits are refused, as by a quota, the project is settled without them, and is mixed.
func (w Writer) Settle(ctx context.Context, change projects.Change) error {
	_, err := w.Write(ctx, SetOf(projects.Author, change))
	if err == nil || ctx.Err() != nil || slices.Contains([]string{api.Overtaken, api.TimedOut, api.DiskFailed}, api.CodeOf(err)) {
		return err
	}

	change.Whole.Settles.Mixed = "the cluster could not undo the change that lost: " + rpc.Message(err)
	_, err = w.Write(ctx, SetOf(projects.Author, projects.Change{Whole: change.Whole}))
	return err
}

// WritePlanned writes a change set that follows from the state of the cluster. A whole one is planned again in its turn.
func (w Writer) WritePlanned(ctx context.Context, plan func() (Set, error)) (*apiv1.ApplyResponse, error) {
	set, err := plan()
	if err != nil {
		return nil, err
	}
	whole, end := w.takeTurn(ctx, set)
	defer end()
	if whole == nil {
		return w.Write(ctx, set)
	}

	if set, err = plan(); err != nil {
		return nil, err
	}
	return w.Write(context.WithValue(ctx, heldTurn{}, whole.Project), set)
}
