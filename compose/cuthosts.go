package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site"
)

// cutHost is a label of a service whose host is empty or ends with a dot, as if a variable were not set.
type cutHost struct{ service, label string }

func (s *service) noteCutHost(label string) {
	s.cutHosts = append(s.cutHosts, cutHost{nameOf(s.in.Name), s.path + ".labels." + label})
}

// refuseCutHosts fails if a service with such a label would lose a deployed route, which may have been that label's.
func (p *Project) refuseCutHosts(ctx context.Context, c Cluster) error {
	if len(p.cutHosts) == 0 {
		return nil
	}
	deployed, err := p.visible(ctx, c, "Site")
	if err != nil {
		return err
	}

	for _, key := range slices.SortedFunc(maps.Keys(deployed), api.Key.Compare) {
		if key.Namespace != p.Namespace || p.isBeside(key) || isHandWritten(deployed[key]) {
			continue
		}

		kept := guardedPaths(p.Objects[key])
		for _, r := range site.Routes(deployed[key]) {
			_, isKept := kept[r.Path]
			i := slices.IndexFunc(p.cutHosts, func(cut cutHost) bool { return r.Weights[cut.service] > 0 })
			if !isKept && i >= 0 {
				return fmt.Errorf("%s: its host is empty or ends with a dot, and %s would lose its route for %s; "+
					"set the variable in the label, or remove that host", p.cutHosts[i].label, key, r.Path)
			}
		}
	}
	return nil
}
