package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
)

// projectName is an argument that may name a project.
type projectName struct {
	namespace string
	isBare    bool // it was written as NAME, and not as namespace/NAME
}

// parseProject reports false unless the arguments are NAME, namespace/NAME, or the latter in two words.
func (r *Resolver) parseProject(ctx context.Context, args []string) (projectName, bool) {
	args = r.WithKind(ctx, args)
	if len(args) != 1 {
		return projectName{}, false
	}

	word, name, hasKind := strings.Cut(args[0], "/")
	if !hasKind {
		return projectName{fromCompose(word), true}, word != ""
	}
	if word == "ns" && anyWorkload(ctx, api.Key{Namespace: word, Name: name}, r.hasExisted) { // an app of the project ns
		return projectName{}, false
	}
	kind, _ := r.kindOrCounterpart(ctx, word)
	return projectName{fromCompose(name), false}, selector.Is(api.Key{Kind: kind.Name}) && name != "" && !strings.Contains(name, "/")
}

// isShadowed reports whether an object takes precedence over a project: for a bare name a workload or a Compose service, and
// otherwise the Namespace.
func (r *Resolver) isShadowed(ctx context.Context, p projectName, counts presence) bool {
	if !p.isBare {
		return counts(ctx, api.Key{Kind: selector.NamespaceKind, Name: p.namespace})
	}
	key := api.Key{Namespace: r.NamespaceOfNames(), Name: p.namespace}
	return anyWorkload(ctx, key, counts) || r.guestError(ctx, key) != nil
}

// project returns the project that the arguments name, unless a kind or an object that counts has the name.
func (r *Resolver) project(ctx context.Context, args []string, counts presence) (projectName, bool) {
	p, ok := r.parseProject(ctx, args)
	if !ok || r.checkGivenProject(p) != nil || r.isShadowed(ctx, p, counts) {
		return projectName{}, false
	}

	objects, _ := r.ObjectsIn(ctx, p.namespace) // the caller's request for an object reports the error
	if len(objects) == 0 {
		return projectName{}, false
	}
	if _, isKind := r.Kind(ctx, p.namespace); isKind && p.isBare {
		return projectName{}, false
	}

	r.unmatched = api.Key{}
	return p, true
}

// Project reports whether the arguments name a project and no object, and returns its namespace. A project is a namespace
// with objects. It is written as NAME, unless a workload or a kind has that name, or as namespace/NAME, unless that object exists.
func (r *Resolver) Project(ctx context.Context, args []string) (namespace string, ok bool) {
	p, ok := r.project(ctx, args, r.exists)
	return p.namespace, ok
}

// PastProject is like Project, for commands that also take deleted objects. Those take precedence too.
func (r *Resolver) PastProject(ctx context.Context, args []string) (namespace string, ok bool) {
	p, ok := r.project(ctx, args, r.exists)
	return p.namespace, ok && !r.isShadowed(ctx, p, r.hasExisted)
}

// ProjectToChange is like Project, for commands that change all its apps. It returns "" for an object, and fails if a bare name may
// be meant for an app. A Namespace can't obey such commands, so it stands for its project.
func (r *Resolver) ProjectToChange(ctx context.Context, args []string) (string, error) {
	p, ok := r.project(ctx, args, func(ctx context.Context, key api.Key) bool { return !selector.Is(key) && r.exists(ctx, key) })
	if !ok {
		return "", nil
	}
	if p.isBare && r.isShadowed(ctx, p, r.hasExisted) {
		return "", fmt.Errorf("%s was the name of an app; for the whole project, write namespace/%[1]s", p.namespace)
	}
	return p.namespace, r.checkChange(p)
}

// ProjectToRestore is like ProjectToChange, but the project may have no objects left, and a deleted workload takes precedence.
func (r *Resolver) ProjectToRestore(ctx context.Context, args []string) (string, error) {
	p, ok := r.parseProject(ctx, args)
	if !ok || (p.isBare && !r.IsTokenProject(args) && r.isShadowed(ctx, p, r.hasExisted)) {
		return "", nil
	}
	return p.namespace, r.checkChange(p)
}

// IsTokenProject reports whether the arguments are the bare name of the token's namespace. For logs and rollbacks with data, that
// is the project even if one of its apps has the same name, as it is for a token without a default.
func (r *Resolver) IsTokenProject(args []string) bool {
	return len(args) == 1 && args[0] != "" && args[0] == r.Default() && r.Namespace() == ""
}

// OnlyProject parses the arguments of a command that takes no object. Without any, it returns [Resolver.Namespace].
func (r *Resolver) OnlyProject(ctx context.Context, args []string) (string, error) {
	if len(args) == 0 {
		return r.Namespace(), nil
	}

	p, ok := r.parseProject(ctx, args)
	if !ok && args[0] != "" {
		return "", fmt.Errorf("%s is no project; for one app, run `peer status %[1]s`", args[0])
	}
	return p.namespace, cmp.Or(CheckNamespace("the project", p.namespace), r.checkGivenProject(p))
}

func (r *Resolver) checkGivenProject(p projectName) error {
	if r.given != "" && r.given != p.namespace {
		return fmt.Errorf("the project is %s, but -n names %s; leave one of them out", p.namespace, r.given)
	}
	return nil
}

// checkChange fails if a change would reach a project outside the chosen namespace by a bare name, or in spite of -n.
func (r *Resolver) checkChange(p projectName) error {
	if chosen := r.Default(); p.isBare && r.given == "" && chosen != "" && chosen != p.namespace {
		return fmt.Errorf("your default namespace %s has no app %s; for the whole project, write namespace/%[2]s", chosen, p.namespace)
	}
	return r.checkGivenProject(p)
}

// ObjectsIn returns the objects of a namespace, with only their origin and the fields at the paths.
func (r *Resolver) ObjectsIn(ctx context.Context, namespace string, paths ...string) ([]*apiv1.Object, error) {
	got, err := r.conn.Peer().Get(ctx, &apiv1.GetRequest{Namespace: namespace, Paths: append(paths, "spec.parent", pod.FieldOneOff)})
	return slices.DeleteFunc(got.GetObjects(), func(o *apiv1.Object) bool { return o.GetKey().GetNamespace() != namespace }), err
}

// IsApp reports whether an object is a deployment, a job, or a pod that belongs neither to those nor to a one-off command.
func IsApp(o *apiv1.Object) bool {
	return kinds.Catalog().Table(o.GetKey().GetKind()).IsWorkload() && client.ParentID(o) == "" && !pod.IsOneOff(o.GetFields())
}
