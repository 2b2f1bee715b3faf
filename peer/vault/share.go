package vault

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// MayHold returns an error with the code Unauthorized if this machine is a member that doesn't keep a secret.
func (f *Follower) MayHold(key api.Key) error {
	if err := f.checkNamespace(key); err != nil {
		return err
	}
	if !f.allowance().keeps(key) {
		return api.Errorf(api.Unauthorized, "this machine is a member, and lacks the values of %s, since nothing on it uses them", key)
	}
	return nil
}

func (f *Follower) checkNamespace(key api.Key) error {
	if f.allowance().rulesOut(key) {
		return api.Errorf(api.Unauthorized, "this machine is a member that namespace/%s rules out, so it lacks the values of %s",
			key.Namespace, key)
	}
	return nil
}

// MayHoldValue is like [Follower.MayHold], for one value.
func (f *Follower) MayHoldValue(key api.Key, r Refs, ref string) error {
	if _, unused := f.allowance().split(key, r, []string{ref}); len(unused) > 0 {
		return api.Errorf(api.Unauthorized, "this machine is a member, and lacks this value of %s, since nothing on it uses it", key)
	}
	return nil
}

// Shareable returns those of some references whose values this machine may send to a machine with the rank member. It fails if that
// may have no value of the secret. It leaves out those of a deleted secret: the Namespace that ruled the member out may have gone
// with it, as that of a fork does.
func (f *Follower) Shareable(ctx context.Context, key api.Key, refs []string, member crdt.MachineID) ([]string, error) {
	var refusal error
	var shareable []string
	err := f.Core.Query(ctx, func(c *peer.Core) {
		name := nameOf(c, member)
		if refusal = share(c.Cluster(nil), c.SyncedWithManager(), key, name); refusal != nil {
			return
		}

		a := allowance{used: usedOn(c.Cluster(nil), name)}
		if opensBackupsFor(c, key, name) {
			a = allowance{}
		}
		if !a.keeps(key) {
			refusal = api.Errorf(api.Unauthorized, "the member %s may not have the values of %s: nothing on it uses them", name, key)
			return
		}

		r := RefsOf(c.Incarnations(key))
		used, _ := a.split(key, r, refs)
		for _, ref := range used {
			if _, isDeleted := r.Deleted[ref]; !isDeleted {
				shareable = append(shareable, ref)
			}
		}
	})
	return shareable, cmp.Or(err, refusal)
}

// Holder is a machine that should have values of a secret.
type Holder struct {
	peer.MemberInfo
	// Current lists the references of the current values that it should have.
	Current []string
}

// Holders returns the machines that should have any value of a secret.
func Holders(c *peer.Core, key api.Key) (holders []Holder) {
	cluster, r := c.Cluster(nil), RefsOf(c.Incarnations(key))
	current := slices.Collect(maps.Values(r.Current))
	for _, m := range c.Members() {
		if !cluster.Belongs(m.Name) {
			continue
		}
		if a := allowanceOf(cluster, m.Name); a.keeps(key) {
			used, _ := a.split(key, r, current)
			holders = append(holders, Holder{m, used})
		}
	}
	return holders
}

// nameOf returns the name of a machine of the cluster, or "".
func nameOf(c *peer.Core, id crdt.MachineID) string {
	for _, m := range c.Members() {
		if m.ID == id {
			return m.Name
		}
	}
	return ""
}

// share decides about a member's request. It doesn't depend on the rank in c, which may not show a demotion yet.
func share(c lifecycle.Cluster, synced bool, key api.Key, member string) error {
	switch s := selector.Of(c, key.Namespace); {
	case !synced: // the selector may have been narrowed while this machine was down
		return api.Errorf(api.ValueUnavailable, "this machine gives no values to members until it has caught up with the cluster")
	case member == "":
		return api.Errorf(api.Unauthorized, "the caller does not belong to the cluster")
	case !s.AllowsMember(c, member):
		return api.Errorf(api.Unauthorized, "the member %s may not have the values of %s: %s allows only %s", member, key, s.Key, s)
	}
	return nil
}
