package compose

import (
	"context"
	"maps"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/project/fork"
)

// visible returns the objects of some kinds that the caller may read, and that can concern the project. A fork has the names and the
// inventory of its source, but shares no name, port or host with anyone. So it sees only itself, and no other project sees it.
func (p *Project) visible(ctx context.Context, c Cluster, kinds ...string) (map[api.Key]api.Fields, error) {
	forks := map[string]bool{}
	namespaces, _ := c.Get(ctx, &apiv1.GetRequest{Kind: fork.Key("").Kind}) // an older cluster lacks the kind
	for _, o := range namespaces.GetObjects() {
		name := o.GetKey().GetName()
		_, forks[name] = fork.Read(name, o.GetFields())
	}

	objects, err := readable(ctx, c, kinds...)
	maps.DeleteFunc(objects, func(key api.Key, _ api.Fields) bool {
		return key.Namespace != p.Namespace && (forks[key.Namespace] || forks[p.Namespace])
	})
	return objects, err
}

// viewAsSource gives the deployed sites of a fork the hosts that they stand for, in place, since its files name those. It returns the
// source's written sites with a guard, under the keys that they have in the fork. For any other project it does nothing.
func (p *Project) viewAsSource(ctx context.Context, c Cluster, deployed map[api.Key]api.Fields) (map[api.Key]api.Fields, error) {
	guarded := map[api.Key]api.Fields{}
	namespace, _ := get(ctx, c, fork.Key(p.Namespace)) // as in visible
	settings, isFork := fork.Read(p.Namespace, namespace.GetFields())
	if !isFork {
		return guarded, nil
	}

	for key, f := range deployed {
		hosts := f.Strings("spec.hosts")
		for theirs, ours := range settings.Hosts {
			if slices.Contains(f.Strings("spec.hosts"), ours) {
				hosts = append(hosts, theirs)
			}
		}
		deployed[key] = f.Clone()
		setList(deployed[key], "spec.hosts", hosts)
	}

	all, err := readable(ctx, c, "Site")
	for key, f := range all {
		if key.Namespace != settings.Source || !hasAnyGuard(f) {
			continue
		}
		converted, err := isConverted(ctx, c, key, f)
		if err != nil {
			return nil, err
		}
		if !converted {
			key.Namespace = p.Namespace
			guarded[key] = f
		}
	}
	return guarded, err
}

// hasOwnGuard reports whether a person has given a site a guard for all routes. Labels never do, and a fork's password does not count.
func hasOwnGuard(f api.Fields) bool {
	const users = "spec.auth.basic"
	if f.String(users) == fork.LoginSecret {
		f = f.Clone()
		delete(f, users)
	}
	return hasGuard(f, "spec")
}
