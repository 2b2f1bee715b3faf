package compose

import (
	"context"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// A neighbour is a workload of another project that shares a path with a service. An apply follows it, but can't change it.

// foreignSharers returns the workloads outside a namespace that mount paths of their machines, as far as the person may read them.
func foreignSharers(ctx context.Context, c Cluster, namespace string) (list []*sharer, err error) {
	for _, kind := range []string{"Deployment", "Job"} {
		got, err := c.Get(ctx, &apiv1.GetRequest{Kind: kind})
		if err != nil && !client.Is(err, api.Forbidden) {
			return nil, err
		}

		for _, o := range got.GetObjects() {
			key := api.Key{Kind: kind, Namespace: o.GetKey().GetNamespace(), Name: o.GetKey().GetName()}
			if key.Namespace != namespace && !o.GetDeleting() {
				s := newSharer(key, o.GetFields())
				s.isDormant = true
				list = append(list, s)
			}
		}
	}
	return list, nil
}

// neighboursOf returns the foreign workloads that share a path with a group. A mount of / doesn't count: it is a monitor's view of
// its machine, and would draw all projects there.
func neighboursOf(group, foreign []*sharer) (list []*sharer) {
	for _, other := range foreign {
		shares := func(s *sharer) bool { return !s.isDormant && s.withoutRoot().sharesWith(other.withoutRoot()) }
		if slices.ContainsFunc(group, shares) {
			list = append(list, &sharer{key: other.key, fields: other.fields, paths: other.paths, isDormant: true})
		}
	}
	return list
}

func (s *sharer) withoutRoot() *sharer {
	rest := &sharer{paths: map[string]bool{}}
	for name, writes := range s.paths {
		if name != "/" {
			rest.paths[name] = writes
		}
	}
	return rest
}

// noteStragglers names the neighbours that nothing keeps on a machine yet. A writer that has run there is tied to it.
func (p *Project) noteStragglers(neighbours []*sharer, machine string) {
	for _, s := range neighbours {
		isTied := s.writes() && !s.isJob() && slices.Contains(s.hosts, machine)
		if !isTied && s.fields.String(fieldHostname) != machine {
			p.note("%s may run on another machine than %s, and then sees other files; deploy its project again", s.key, machine)
		}
	}
}
