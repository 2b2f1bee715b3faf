package compose

import (
	"context"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// noteRestarts warns of a changed file that several services mount. They all restart at once, which stops software that needs
// a majority of its members.
func (p *Project) noteRestarts(ctx context.Context, c Cluster) error {
	for _, key := range p.Keys() {
		if !secret.IsMounted(key) {
			continue
		}
		users := p.usersOf(key)
		if len(users) < 2 {
			continue
		}

		old, err := revealedSpec(ctx, c, key)
		if err != nil {
			return err
		}
		if old != nil && !maps.Equal(filesIn(key, old), filesIn(key, p.Objects[key])) {
			p.note("%s has changed, so %s restart at the same time, unlike in Docker; to restart one after the other, "+
				"rename the mounted file or directory, and apply with --without", key, strings.Join(users, ", "))
		}
	}
	return nil
}

// usersOf returns the names of the workloads that use a config or a secret.
func (p *Project) usersOf(source api.Key) (names []string) {
	for key, f := range p.Objects {
		if len(pod.Effects(f, source, func(string) bool { return true })) > 0 {
			names = append(names, key.Name)
		}
	}
	slices.Sort(names)
	return names
}

// keepJobs leaves out the reservations and the platform of a job that has succeeded without them, unless more has changed. Earlier
// releases did not convert them, so an unchanged file would run the job again.
func (p *Project) keepJobs(ctx context.Context, c Cluster) error {
	for key, f := range p.Objects {
		without := f.Clone()
		maps.DeleteFunc(without, func(path, _ string) bool {
			return path == fieldArchitecture || api.Match("spec.containers.*.resources.reserve.*", path)
		})
		if len(without) == len(f) {
			continue
		}

		old, err := get(ctx, c, key)
		if err != nil {
			return err
		}
		for path := range old.GetFields() { // it may have had some of them
			if f.Has(path) {
				without[path] = f[path]
			}
		}
		limits, _ := get(ctx, c, namespace.Key(key.Namespace)) // an older cluster lacks the kind
		changes := api.EditsForApply(old.GetFields(), namespace.WithDefaults(limits.GetFields(), without))
		if len(changes) == 0 && api.Fields(old.GetStatus()).String("status.last") == job.Succeeded {
			p.Objects[key] = without
		}
	}
	return nil
}
