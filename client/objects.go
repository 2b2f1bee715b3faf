package client

import (
	"cmp"
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/kinds"
)

// Catalog returns all kinds that the peer knows, including custom kinds and their targets.
func (c *Client) Catalog(ctx context.Context) (*api.Catalog, error) {
	all := kinds.Catalog()
	for _, k := range all.Extensions() {
		got, err := c.Get(ctx, &apiv1.GetRequest{Kind: k.Name})
		if err != nil {
			return nil, AsError(err)
		}
		for _, o := range got.GetObjects() {
			if o.GetKey().GetKind() == k.Name {
				all = k.Extend(all, o.GetKey().GetName(), o.GetFields())
			}
		}
	}
	return all, nil
}

// KeyTo converts a key to its wire format.
func KeyTo(k api.Key) *apiv1.Key { return rpc.KeyTo(k) }

// KeyOf converts a key from its wire format.
func KeyOf(k *apiv1.Key) api.Key { return rpc.KeyOf(k) }

// PodsOf returns the pods of an object.
func PodsOf(ctx context.Context, peer apiv1connect.StarlingClient, parent *apiv1.Key) ([]*apiv1.Object, error) {
	got, err := peer.Get(ctx, &apiv1.GetRequest{Kind: "Pod", Namespace: parent.GetNamespace(), Parent: KeyOf(parent).String()})
	return got.GetObjects(), err
}

// PodOf returns one of an object's pods, if possible a ready one, and their number.
func PodOf(ctx context.Context, peer apiv1connect.StarlingClient, parent *apiv1.Key) (pod *apiv1.Key, of int, err error) {
	pods, err := PodsOf(ctx, peer, parent)
	if len(pods) == 0 {
		return nil, 0, err
	}
	if pods[0].GetFields()["spec.parent.ticket"] != "" { // of a job, the latest is of interest
		slices.SortStableFunc(pods, func(a, b *apiv1.Object) int { return cmp.Compare(b.GetCreatedMs(), a.GetCreatedMs()) })
	}
	ready := slices.IndexFunc(pods, func(o *apiv1.Object) bool { return o.GetStatus()["status.ready"] == "true" })
	return pods[max(ready, 0)].GetKey(), len(pods), nil
}

// ParentID returns the ID of the object that created a pod, or "".
func ParentID(pod *apiv1.Object) string { return api.Fields(pod.GetFields()).String("spec.parent.id") }
