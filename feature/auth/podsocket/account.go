package podsocket

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Account is a pod and its role.
type Account struct {
	// Pod is zero if the pod no longer exists.
	Pod api.Key
	// Role is a value of [pod.FieldAccess], or empty if the pod has no access.
	Role string
}

// limitedTo returns the account with no more than a role.
func (a Account) limitedTo(role string) Account {
	return Account{Pod: a.Pod, Role: pod.CommonAccess(a.Role, role)}
}

// Lookup returns the current account of the pod with an identity. The pod's key may be zero; it saves a search of all objects.
type Lookup func(ctx context.Context, podID string, key api.Key) (Account, error)

// LookupIn returns the [Lookup] that reads the cluster's state with query, such as [peer.Driver.Query].
func LookupIn(query func(context.Context, func(*peer.Core)) error) Lookup {
	return func(ctx context.Context, podID string, key api.Key) (Account, error) {
		var account Account
		if err := query(ctx, func(c *peer.Core) { account = accountOf(c, podID, key) }); err != nil {
			return Account{}, err
		}
		return account, nil
	}
}

func accountOf(c *peer.Core, podID string, key api.Key) Account {
	o, exists := c.Cluster(nil).Object(key)
	if key == (api.Key{}) {
		o, exists = c.ByID(podID)
	}
	if !exists || o.ID != podID {
		return Account{}
	}

	// A deployment or a job replaces its pods gradually, or never. The role that it has lost must not wait for that.
	account := Account{Pod: o.Key, Role: roleOf(o)}
	if parent, ok := workloadOf(c, o); ok {
		account = account.limitedTo(roleOf(parent))
	}
	return account
}

func roleOf(o *lifecycle.Object) string {
	if o.Deleted {
		return ""
	}
	return o.Fields.String(pod.FieldAccess)
}

// workloadOf returns the parent of a pod, if the pod's spec is a copy of the parent's.
func workloadOf(c *peer.Core, o *lifecycle.Object) (*lifecycle.Object, bool) {
	key, err := c.Catalog().KeyFromString(o.Fields.String(engine.FieldParent))
	if err != nil {
		return nil, false
	}
	if _, hasField := c.Catalog().FieldOf(key.Kind, pod.FieldAccess); !hasField || c.Catalog().Table(key.Kind).Custom {
		return nil, false
	}
	return c.Cluster(nil).Object(key)
}
