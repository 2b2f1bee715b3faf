package vault

import (
	"cmp"
	"context"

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
	if allowed := f.allowed.Load(); allowed != nil && !allowed.keeps(key) {
		return api.Errorf(api.Unauthorized, "this machine is a member, and lacks the values of %s, since nothing on it uses them", key)
	}
	return nil
}

func (f *Follower) checkNamespace(key api.Key) error {
	if allowed := f.allowed.Load(); allowed != nil && allowed.rulesOut(key) {
		return api.Errorf(api.Unauthorized, "this machine is a member that namespace/%s rules out, so it lacks the values of %s",
			key.Namespace, key)
	}
	return nil
}

// MayShare returns an error unless this machine may send the values of a secret to a machine with the rank member.
func (f *Follower) MayShare(ctx context.Context, key api.Key, member crdt.MachineID) error {
	var refusal error
	err := f.Core.Query(ctx, func(c *peer.Core) {
		name := nameOf(c, member)
		if refusal = share(c.Cluster(nil), c.SyncedWithManager(), key, name); refusal != nil {
			return
		}
		if a := (allowance{used: usedOn(c.Cluster(nil), name)}); !a.keeps(key) && !opensBackupsFor(c, key, name) {
			refusal = api.Errorf(api.Unauthorized, "the member %s may not have the values of %s: nothing on it uses them", name, key)
		}
	})
	return cmp.Or(err, refusal)
}

// Holders returns the machines that should have the values of a secret.
func Holders(c *peer.Core, key api.Key) (holders []peer.MemberInfo) {
	cluster := c.Cluster(nil)
	for _, m := range c.Members() {
		if cluster.Belongs(m.Name) && allowanceOf(cluster, m.Name).keeps(key) {
			holders = append(holders, m)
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
