package sources

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/peer"
)

// claim is a machine's statement about an object.
type claim interface {
	GetKey() *apiv1.Key
	GetMachine() string
}

// WithoutFalseClaims drops the statements by which members claim to host an object that is placed elsewhere. hosts selects those.
func WithoutFalseClaims[T claim](
	ctx context.Context, read Read, doubts func(machine string) bool, list []T, hosts func(T) bool,
) ([]T, error) {
	doubtful := func(item T) bool { return hosts(item) && doubts(item.GetMachine()) }
	if !slices.ContainsFunc(list, doubtful) {
		return list, nil
	}

	placed := map[api.Key]string{}
	err := read(ctx, func(c *peer.Core) *api.Error {
		for _, o := range slices.Concat(c.Cluster(nil).Objects("Pod"), c.Cluster(nil).Objects("Volume")) {
			placed[o.Key] = PlacedOn(o)
		}
		return nil
	})
	return slices.DeleteFunc(list, func(item T) bool { return doubtful(item) && placed[rpc.KeyOf(item.GetKey())] != item.GetMachine() }), err
}
