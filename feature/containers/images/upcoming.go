package images

import (
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
)

// upcomingImages returns the images that some pods get when their rollouts reach them.
func upcomingImages(c lifecycle.Cluster, pods []*lifecycle.Object) (refs []string) {
	type origin struct {
		parent   string
		revision int64
	}

	seen := map[origin]bool{{}: true} // a single pod has no rollout
	for _, p := range pods {
		parent := fields.PodSpecParent(p.Fields)
		o := origin{parent.Object(), parent.Revision()}
		if seen[o] {
			continue
		}
		seen[o] = true

		key, _ := kinds.Catalog().KeyFromString(o.parent) // no object has the zero key
		if workload, exists := c.Object(key); exists {
			refs = append(refs, deployment.UpcomingImages(c, workload, p)...)
		}
	}
	return refs
}
