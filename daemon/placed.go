package daemon

import (
	"context"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// placed asks the core about the pods on this machine.
type placed struct{ core *peer.Driver }

// podByID returns the key of a pod, and its spec and status, if the core knows the pod.
func (p *placed) podByID(ctx context.Context, id string) (key api.Key, fields api.Fields, ok bool) {
	err := p.core.Query(ctx, func(c *peer.Core) {
		if seen, ok := c.ByID(id); ok {
			key, fields = seen.Key, seen.Fields.Clone()
			maps.Copy(fields, seen.Status())
		}
	})
	return key, fields, err == nil && key.Name != ""
}

// lookAtNetwork runs a pod's network step again, because a link that the pod needs appeared or disappeared.
func (p *placed) lookAtNetwork(ctx context.Context, podID string) {
	if key, _, ok := p.podByID(ctx, podID); ok {
		p.core.Post(ctx, engine.Again{Key: key, ID: podID, Step: "network"})
	}
}

// neededImages returns the images that the pods placed here need, and the workloads anywhere.
func (p *placed) neededImages(ctx context.Context) (imagestore.Needed, error) {
	n := imagestore.Needed{Refs: map[string][]string{}}
	err := p.core.Query(ctx, func(c *peer.Core) {
		workloads := slices.DeleteFunc(c.Existing(), func(key api.Key) bool { return c.Catalog().Table(key.Kind).Children == "" })
		for _, key := range append(workloads, c.Placed()...) {
			r := c.Roots(key)
			n.Digests = append(n.Digests, r.Digests...)
			for _, ref := range r.Images {
				n.Refs[ref] = append(n.Refs[ref], key.String())
			}
		}
	})
	return n, err
}
