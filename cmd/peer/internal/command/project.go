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

const projectWord = "project"

// projectName is an argument that may name a project.
type projectName struct {
	namespace string
	isBare    bool // it was written as NAME
	isCertain bool // it was written as project/NAME, and not as namespace/NAME, which may be the Namespace
}

// parseProject reports false unless the arguments are NAME, project/NAME, namespace/NAME, or one of the latter in two words.
func (r *Resolver) parseProject(ctx context.Context, args []string) (projectName, bool) {
	if len(args) == 2 && args[0] == projectWord {
		args = []string{args[0] + "/" + args[1]}
	}
	args = r.WithKind(ctx, args)
	if len(args) != 1 {
		return projectName{}, false
	}

	word, name, hasKind := strings.Cut(args[0], "/")
	if !hasKind {
		return projectName{namespace: fromCompose(word), isBare: true}, word != ""
	}
	if (word == "ns" || word == projectWord) && anyWorkload(ctx, api.Key{Namespace: word, Name: name}, r.hasExisted) {
		return projectName{}, false // an app of a project that has this word as its name
	}

	kind, isKind := r.kindOrCounterpart(ctx, word)
	p := projectName{namespace: fromCompose(name), isCertain: word == projectWord && !isKind}
	return p, (p.isCertain || selector.Is(api.Key{Kind: kind.Name})) && name != "" && !strings.Contains(name, "/")
}

// NamedProject reports whether the arguments are project/NAME, and returns the name. The project may not exist.
func (r *Resolver) NamedProject(ctx context.Context, args []string) (string, bool) {
	if len(args) == 0 || (args[0] != projectWord && !strings.HasPrefix(args[0], projectWord+"/")) {
		return "", false
	}
	p, ok := r.parseProject(ctx, args)
	return p.namespace, ok && p.isCertain
}

// CheckProject fails for a name that no project can have, or that contradicts -n.
func (r *Resolver) CheckProject(name string) error {
	return cmp.Or(CheckNamespace("the project", name), r.checkGivenProject(projectName{namespace: name}))
}

// isShadowed reports whether an object takes precedence over a project: for a bare name a workload or a Compose service, and
// otherwise the Namespace.
func (r *Resolver) isShadowed(ctx context.Context, p projectName, counts presence) bool {
	if !p.isBare {
		return !p.isCertain && counts(ctx, api.Key{Kind: selector.NamespaceKind, Name: p.namespace})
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
		return "", fmt.Errorf("%s was the name of an app; for the whole project, write project/%[1]s", p.namespace)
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

// ProjectToRollBack is like ProjectToChange, but the project may have no objects left, and a deleted object takes precedence.
func (r *Resolver) ProjectToRollBack(ctx context.Context, args []string) (string, error) {
	p, ok := r.parseProject(ctx, args)
	if !ok || r.isShadowed(ctx, p, r.hasExisted) {
		return "", nil
	}
	if !p.isCertain {
		got, _ := r.conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: &apiv1.Key{Namespace: p.namespace}, Revisions: true})
		if len(got.GetRevisions()) == 0 || r.checkGivenProject(p) != nil { // the caller's request for an object reports the error
			return "", nil
		}
	}
	return p.namespace, cmp.Or(CheckNamespace("the project", p.namespace), r.checkChange(p))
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
	return p.namespace, r.CheckProject(p.namespace)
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
		return fmt.Errorf("your default namespace %s has no app %s; for the whole project, write project/%[2]s", chosen, p.namespace)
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
