package specs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/kinds/project/fork"
)

// placement decides the namespace of the specs that name none.
type placement struct {
	keys      *command.Resolver
	namespace string
	// project is the namespace of --project, or "". It takes the specs whose objects conn doesn't find in the other namespace.
	project string
	conn    *command.Connection
	say     func(format string, args ...any)
}

// placeAll gives specs their keys. If -n or --project names a fork, it skips those that would change anything outside of that.
func (p placement) placeAll(ctx context.Context, kinds *api.Catalog, specs []specFile) (placed []specFile, err error) {
	if len(specs) == 0 {
		return nil, nil
	}
	var target fork.Fork
	if name := cmp.Or(p.project, p.keys.GivenNamespace()); name != "" { // only then is a peer needed
		if target, err = client.ForkNamed(ctx, p.conn.Peer(), name); err != nil {
			return nil, err
		}
	}

	for _, s := range specs {
		if target.Name == "" {
			if s.Key, err = p.place(ctx, kinds, s.Spec); err != nil {
				return nil, fmt.Errorf("%s: %w", s.file, err)
			}
		} else if s.Key, s.inFork = placeInFork(p.keys, kinds, target, s.Spec); !s.inFork {
			p.say("note: %s is skipped, since it is outside of the fork %s", s.Key, target.Name)
			continue
		}
		placed = append(placed, s)
	}
	return placed, nil
}

// place returns the key of a spec.
func (p placement) place(ctx context.Context, kinds *api.Catalog, spec api.Spec) (api.Key, error) {
	if !spec.OmitsNamespace() {
		return spec.Key, p.keys.CheckGiven(spec.Key)
	}

	spec.Key = p.keys.Place(spec.Key, p.namespace)
	if spec.Key.Namespace != p.namespace {
		return spec.Key, fmt.Errorf("%s may be meant for the whole cluster; give it namespace: default, or namespace: %s", spec.Key, p.namespace)
	}
	if p.project != "" && p.project != p.namespace {
		_, err := p.conn.GetOne(ctx, client.KeyTo(spec.Key))
		switch {
		case client.Is(err, api.NotFound), client.Is(err, api.Forbidden):
			spec.Key = p.keys.Place(spec.Key, p.project)
		case err != nil:
			return spec.Key, err
		}
	}
	moveDependencies(kinds, spec)
	return spec.Key, nil
}

// warnings returns a line for each spec that names no namespace, and is not in the project of the Compose files beside it.
func (p placement) warnings(specs []specFile, project string) (list []string) {
	for _, s := range specs {
		isSetting := p.keys.Place(s.Key, project).Namespace != project
		if !s.OmitsNamespace() || s.Key.Namespace == project || isSetting {
			continue
		}

		reason, remedy := "its spec names no namespace", "--project"
		if p.project != "" {
			reason, remedy = "it exists there already", "-n"
		}
		const format = "%s is in the namespace %s and not in the project %s, since %s; add %s %[3]s, or give it namespace: %[2]s"
		list = append(list, fmt.Sprintf(format, s.Key, s.Key.Namespace, project, reason, remedy))
	}
	return list
}

// notePlaced says that the default namespace has placed some specs, since the same files mean other objects without it.
func notePlaced(c *command.Parts, specs []specFile) {
	namespace := c.Keys.Default()
	placed := slices.DeleteFunc(slices.Clone(specs), func(s specFile) bool { return !s.OmitsNamespace() || s.Key.Namespace != namespace })
	if len(placed) == 0 || c.Keys.GivenNamespace() != "" {
		return
	}

	c.Term.Say("note: the specs that name no namespace are in %s, your default", namespace)
	for _, s := range placed {
		if alert.Is(s.Key) {
			c.Term.Say("note: %s sees only the problems of %s; for the whole cluster, give it namespace: default", s.Key, namespace)
		}
	}
}

// moveDependencies adds a spec's namespace to the dependencies that name none. They would stay behind in the namespace default.
func moveDependencies(kinds *api.Catalog, spec api.Spec) {
	if spec.Key.Namespace == api.DefaultNamespace || kinds.Table(spec.Key.Kind).Custom {
		return
	}

	for _, path := range []string{"spec.dependsOn", "spec.bindsTo", "spec.whenStarted"} {
		names := slices.Clone(spec.Fields.Strings(path))
		for i, name := range names {
			if key, err := kinds.ParseKey(name); err == nil && key.Namespace != "" && strings.Count(name, "/") == 1 {
				key.Namespace = spec.Key.Namespace
				names[i] = key.String()
			}
		}
		if len(names) > 0 {
			spec.Fields[path] = api.List(names...)
		}
	}
}

// nameProject lets -n name the Compose project, if there is one. The default of a context or token does not: the projects of
// two directories would replace each other.
func (s *sources) nameProject(given string) error {
	switch {
	case given == "" || len(s.compose.Files) == 0:
		return nil
	case s.compose.Name != "" && s.compose.Name != given:
		return fmt.Errorf("--project %s and -n %s name two projects; give one of them", s.compose.Name, given)
	}
	s.compose.Name = given
	return nil
}

// namespaceHelp explains where the objects of files go.
const namespaceHelp = "A spec without a namespace goes to that of -n, or else of the context or token, and so do the short names in its\n" +
	"dependsOn and bindsTo. A Compose project keeps its own name, unless -n or --project gives another. --project also takes\n" +
	"the specs without a namespace, except those whose objects already exist in the default one. If either flag names a\n" +
	"fork, that gets all specs without a namespace, and those of its source; all others are skipped."
