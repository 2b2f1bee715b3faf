package placed

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// KnownVolume returns the log's view of a name.
func KnownVolume(c *peer.Core, key api.Key) (k volumes.Known) {
	incarnations := c.Incarnations(key)
	for _, o := range incarnations {
		if api.Fields(o.Values()).Bool(volume.FieldDisposable) {
			k.Disposable += engine.ShortID(o) + " "
		}
		if !o.Deleted() && changedKeep(o, c.Cluster(nil).Now().Add(-volume.Kept)) {
			k.KeepIsNew = true
		}
	}
	for _, d := range peer.Deletions(incarnations) {
		if d.Erased {
			k.Erased += engine.ShortID(d.Object) + " "
		}
	}

	k.Upgraded = level.Behind(c.Cluster(nil), level.History) == ""
	switch seen, _ := c.See(key); {
	case seen.Object == nil || !volume.Is(key):
	case seen.Object.Deleted:
		k.Deleted = seen.Object.ID
	default:
		k.Live = new(volume.Of(seen.Object))
		k.Former = strings.Join(formerIDs(incarnations, k.Live.ID), " ")
		k.Home, _ = c.IDOf(k.Live.Claim.Machine)
		k.Untrusted = !c.Trust().IsManager(k.Home)
		if k.Untrusted {
			k.Images = new(KnownImages(c.Cluster(nil), key))
		}
		for _, id := range c.Trust().Successors() {
			k.Restores += id.String() + " "
		}
		k.Wanted = k.Live.Receives(c.Self().Name)
		k.RuledOut = !selector.Of(c.Cluster(nil), key.Namespace).Allows(c.Cluster(nil), c.Self().Name)
		hold, _ := seen.Eval.Step(volume.StepHold)
		k.Surplus = !k.Live.Wants(c.Self().Name) && k.Live.Held() && hold.State == lifecycle.StateDone && seen.Eval.Silent == ""
	}
	return k
}

// changedKeep reports whether an edit of a volume has changed which backups it keeps, since a time. Undoing a deletion counts, since it
// may bring any earlier policy, or hide a change.
func changedKeep(o *crdt.Object, since time.Time) bool {
	isKeep := func(op crdt.Op) bool { return api.Below(op.Path, "spec.backup.keep") }
	return slices.ContainsFunc(o.Revs(), func(rev crdt.Rev) bool {
		_, revives := revivedBy(rev)
		return (len(rev.Parents) > 0 || revives) && time.UnixMilli(crdt.Millis(rev.HLC)).After(since) && slices.ContainsFunc(rev.Ops, isKeep)
	})
}

// formerIDs returns the IDs that a volume had before its deletions were undone, oldest first.
func formerIDs(incarnations []*crdt.Object, id string) (list []string) {
	for _, o := range slices.Backward(incarnations) {
		if engine.ShortID(o) != id {
			continue
		}
		former, revives := revivedBy(o.Revs()[0])
		if !revives {
			break
		}
		id = former
		list = slices.Insert(list, 0, id)
	}
	return list
}

// revivedBy returns the ID of the deleted volume whose data a change asks for, if it does.
func revivedBy(rev crdt.Rev) (id string, ok bool) {
	for _, op := range rev.Ops {
		if op.Path == volume.FieldRequest {
			return volume.Revives(op.Value)
		}
	}
	return "", false
}

// KnownImages returns the images of a volume's pods, in this machine's view.
func KnownImages(c lifecycle.Cluster, key api.Key) (list []string) {
	for _, u := range (pod.Pods{}).Users(c, key) {
		list = append(list, u.Images...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
