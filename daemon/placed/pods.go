package placed

import (
	"context"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// Pods asks the core about the pods on this machine.
type Pods struct{ Core *peer.Driver }

// ByID returns the key of a pod, and its spec and status, if the core knows the pod.
func (p *Pods) ByID(ctx context.Context, id string) (key api.Key, fields api.Fields, ok bool) {
	err := p.Core.Query(ctx, func(c *peer.Core) {
		if seen, ok := c.ByID(id); ok {
			key, fields = seen.Key, seen.Fields.Clone()
			maps.Copy(fields, seen.Status())
		}
	})
	return key, fields, err == nil && key.Name != ""
}

// LookAtNetwork runs a pod's network step again, because a link that the pod needs appeared or disappeared.
func (p *Pods) LookAtNetwork(ctx context.Context, podID string) {
	if key, _, ok := p.ByID(ctx, podID); ok {
		p.Core.Post(ctx, engine.Again{Key: key, ID: podID, Step: "network"})
	}
}

// NeededImages returns the images that the pods placed here need, and the workloads anywhere.
func (p *Pods) NeededImages(ctx context.Context) (imagestore.Needed, error) {
	return p.NeededImagesExcept(ctx, nil)
}

// NeededImagesExcept is like NeededImages, but only the pods placed here keep some digests.
func (p *Pods) NeededImagesExcept(ctx context.Context, spare []string) (imagestore.Needed, error) {
	isSpare := func(digest string) bool { return slices.Contains(spare, digest) }
	n := imagestore.Needed{Refs: map[string][]string{}}
	err := p.Core.Query(ctx, func(c *peer.Core) {
		workloads := slices.DeleteFunc(c.Existing(), func(key api.Key) bool { return c.Catalog().Table(key.Kind).Children == "" })
		for i, key := range append(workloads, c.Placed()...) {
			r := c.Roots(key)
			if i < len(workloads) {
				r.Digests = slices.DeleteFunc(r.Digests, isSpare)
			}
			n.Digests = append(n.Digests, r.Digests...)
			for _, ref := range r.Images {
				n.Refs[ref] = append(n.Refs[ref], key.String())
			}
		}
		n.Recent = slices.DeleteFunc(append(c.RecentImages(), pastImages(c)...), func(ref string) bool {
			_, digest, _ := strings.Cut(ref, "@")
			return isSpare(digest)
		})
		addPrefetched(n.Refs, c.Cluster(nil), c.Self().Name)
	})
	return n, err
}

// Describe returns those of some pods that the core knows, by ID. A peer that is being purged has no core.
func (p *Pods) Describe(ctx context.Context, ids []string) (map[string]logs.Pod, error) {
	pods := map[string]logs.Pod{}
	if p.Core == nil {
		return pods, nil
	}

	err := p.Core.Query(ctx, func(c *peer.Core) {
		inFork := sources.ForkMembership(c.Incarnations)
		for _, id := range ids {
			if o, ok := c.ByID(id); ok {
				described := logs.PodOf(o.Key, o.Fields)
				described.Fenced = o.Fields.Has(fork.WorkloadMark) || inFork(o.Key) // the pod may arrive before its Namespace
				pods[id] = described
			}
		}
	})
	return pods, err
}

// IsReady reports whether the last probe of a generation of a container has passed.
func (p *Pods) IsReady(ctx context.Context, podID, container, generation string) bool {
	var last pod.Health
	err := p.Core.Query(ctx, func(c *peer.Core) { last, _ = c.Cluster(nil).(pod.Prober).Health(podID, container) })
	return err == nil && last.Generation == generation && last.Ready
}
