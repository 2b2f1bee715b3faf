package command

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/selector"
)

// Project reports whether the arguments name a project and no object, and returns its namespace. A project is a namespace
// with objects. It is written as NAME, unless a workload or a kind has that name, or as namespace/NAME, unless that object exists.
func (r *Resolver) Project(ctx context.Context, args []string) (namespace string, ok bool) {
	namespace, namesakes := r.projectName(ctx, r.WithKind(ctx, args))
	if namespace == "" || (r.given != "" && r.given != namespace) {
		return "", false
	}

	objects, _ := r.ObjectsIn(ctx, namespace) // the caller's request for an object reports the error
	if len(objects) == 0 {
		return "", false
	}
	for _, key := range namesakes {
		_, err := r.conn.GetOne(ctx, client.KeyTo(key))
		if !client.Is(err, api.NotFound) && !client.Is(err, api.Forbidden) {
			return "", false
		}
	}

	r.unmatched = api.Key{}
	return namespace, true
}

// projectName returns the namespace that the arguments may name, or "", and the objects that take precedence.
func (r *Resolver) projectName(ctx context.Context, args []string) (namespace string, namesakes []api.Key) {
	if len(args) != 1 {
		return "", nil
	}

	word, name, hasKind := strings.Cut(args[0], "/")
	if hasKind {
		kind, _ := r.kindOrCounterpart(ctx, word)
		if key := (api.Key{Kind: kind.Name, Name: name}); selector.Is(key) {
			return name, []api.Key{key}
		}
		return "", nil
	}

	if _, isKind := r.Kind(ctx, word); isKind {
		return "", nil
	}
	word = fromCompose(word)
	for _, kind := range WorkloadKinds {
		namesakes = append(namesakes, api.Key{Kind: kind, Namespace: r.NamespaceOfNames(), Name: word})
	}
	return word, namesakes
}

// ObjectsIn returns the objects of a namespace, with only their parent and the fields at the paths.
func (r *Resolver) ObjectsIn(ctx context.Context, namespace string, paths ...string) ([]*apiv1.Object, error) {
	got, err := r.conn.Peer().Get(ctx, &apiv1.GetRequest{Namespace: namespace, Paths: append(paths, "spec.parent")})
	return slices.DeleteFunc(got.GetObjects(), func(o *apiv1.Object) bool { return o.GetKey().GetNamespace() != namespace }), err
}

// IsApp reports whether an object is a deployment, a job, or a pod that belongs to neither.
func IsApp(o *apiv1.Object) bool {
	return slices.Contains(WorkloadKinds, o.GetKey().GetKind()) && client.ParentID(o) == ""
}
