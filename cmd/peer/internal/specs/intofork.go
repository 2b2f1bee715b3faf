package specs

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/client"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds/project/fork"
)

// placeInFork returns the key of a spec from the files of a fork's source. It returns false if the object is outside of both
// projects, or is the source's Namespace. The peer moves the references to the source's objects.
func placeInFork(keys *command.Resolver, kinds *api.Catalog, f fork.Fork, spec api.Spec) (api.Key, bool) {
	switch {
	case spec.OmitsNamespace():
		spec.Key = keys.Place(spec.Key, f.Name)
		moveDependencies(kinds, spec)
	case spec.Key.Namespace == f.Source:
		spec.Key.Namespace = f.Name
	}
	return spec.Key, spec.Key.Namespace == f.Name || spec.Key == fork.Key(f.Name)
}

// isLeftOut reports whether a spec is for a fork that lacks its object, as it does an alert.
func (s specFile) isLeftOut(ctx context.Context, conn *command.Connection) bool {
	if !s.inFork {
		return false
	}
	_, err := conn.GetOne(ctx, client.KeyTo(s.Key)) // after any other error, the caller's next request fails too
	return client.Is(err, api.NotFound)
}
