package vault

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// MayHold returns an error with the code Unauthorized if this machine is a member that a secret's namespace rules out.
func (f *Follower) MayHold(key api.Key) error {
	if withheld := f.withheld.Load(); withheld != nil && slices.Contains(*withheld, key.Namespace) {
		return api.Errorf(api.Unauthorized, "this machine is a member that namespace/%s rules out, so it lacks the values of %s",
			key.Namespace, key)
	}
	return nil
}

// MayShare returns an error unless this machine may send the values of a secret to a machine with the rank member.
func (f *Follower) MayShare(ctx context.Context, key api.Key, member crdt.MachineID) error {
	var refusal error
	decide := func(c *peer.Core) { refusal = share(c.Cluster(nil), c.SyncedWithManager(), key, nameOf(c, member)) }
	if err := f.Core.Query(ctx, decide); err != nil {
		return err
	}
	return refusal
}

// Holders returns the machines that should have the values of a secret.
func Holders(c *peer.Core, key api.Key) []peer.MemberInfo {
	cluster := c.Cluster(nil)
	s := selector.Of(cluster, key.Namespace)
	return slices.DeleteFunc(c.Members(), func(m peer.MemberInfo) bool { return !s.SharesSecrets(cluster, m.Name) })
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
