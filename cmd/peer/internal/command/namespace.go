package command

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
)

// AddNamespaceFlag gives -n to a command.
func (r *Resolver) AddNamespaceFlag(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&r.given, "namespace", "n", "", "the project or namespace of this `NAME` (default: that of the context or token)")
}

// AddAllNamespacesFlag gives -A to a command that lists objects.
func (r *Resolver) AddAllNamespacesFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&r.everywhere, "all-namespaces", "A", false, "all namespaces, even if the context has a default")
}

// GivenNamespace returns the value of -n, or "".
func (r *Resolver) GivenNamespace() string { return r.given }

// Namespace returns the namespace that lists cover: that of -n, or else of the context. Without either, and with -A, it returns
// "" for all. A token's default does not count: the peer filters its lists anyway, and it may read objects outside namespaces.
func (r *Resolver) Namespace() string {
	if r.given != "" || r.everywhere {
		return r.given
	}
	ofContext, _ := r.conn.defaultNamespaces()
	return ofContext
}

// Default returns the default namespace of the context or token. It returns "" if there is none, or if that is "default".
func (r *Resolver) Default() string {
	if namespace := cmp.Or(r.conn.defaultNamespaces()); namespace != api.DefaultNamespace {
		return namespace
	}
	return ""
}

// Outside returns a function that reports whether an item of a list is outside a namespace. None is outside of "".
func Outside[T interface{ GetKey() *apiv1.Key }](namespace string) func(T) bool {
	return func(item T) bool { return namespace != "" && item.GetKey().GetNamespace() != namespace }
}

// NamespaceOf returns the namespace that a list of a kind's objects covers, or "" for all.
func (r *Resolver) NamespaceOf(kind api.Table) string {
	if !kind.Namespaced {
		return ""
	}
	return r.Namespace()
}

// NamespaceOfNames returns the namespace of a bare name. It is never empty.
func (r *Resolver) NamespaceOfNames() string {
	_, ofToken := r.conn.defaultNamespaces()
	return cmp.Or(r.Namespace(), ofToken, api.DefaultNamespace)
}

// Place gives a namespace to a key that was written without one. Only -n moves the cluster's settings, which have no effect elsewhere.
func (r *Resolver) Place(key api.Key, namespace string) api.Key {
	key.Namespace = api.DefaultNamespace
	isSetting := kinds.Catalog().Table(key.Kind).HoldsValues && api.ConfiguresCluster(key)
	if r.given != "" || !isSetting {
		key.Namespace = namespace
	}
	return key
}

// FullName returns the name of an object that means the same under any default namespace.
func FullName(key api.Key) string {
	return path.Join(strings.ToLower(key.Kind), key.Namespace, key.Name)
}

// CheckNamespace fails if a flag's value can't be the name of a namespace.
func CheckNamespace(flag, name string) error {
	if name == "" { // an unset variable must not select other objects
		return fmt.Errorf("%s is empty; name a namespace, or leave it out", flag)
	}
	if problems := kinds.Catalog().CheckKey(api.Key{Kind: "Pod", Namespace: name, Name: "any"}); len(problems) > 0 {
		return fmt.Errorf("%s: %s", flag, problems[0].Message)
	}
	return nil
}

// NamespaceConflict is the error for an object that is written with another namespace than that of -n.
type NamespaceConflict struct {
	Key   api.Key
	Given string
}

func (e *NamespaceConflict) Error() string {
	return fmt.Sprintf("%s is in the namespace %s, but -n names %s; leave one of them out", e.Key, e.Key.Namespace, e.Given)
}

// CheckGiven fails if -n names another namespace than that of a key.
func (r *Resolver) CheckGiven(key api.Key) error {
	if r.given != "" && key.Namespace != "" && key.Namespace != r.given {
		return &NamespaceConflict{Key: key, Given: r.given}
	}
	return nil
}

// parseWithKind parses KIND/NAME or KIND/NAMESPACE/NAME. Under a default namespace, it refuses a KIND/NAME that may mean two
// objects: messages name those of the namespace "default" in that form, and people paste them.
func (r *Resolver) parseWithKind(ctx context.Context, all *api.Catalog, s string, counts presence) (api.Key, error) {
	written, err := all.ParseKey(s)
	if err != nil || written.Namespace == "" {
		return written, err
	}
	if strings.Count(s, "/") == 2 {
		return written, r.CheckGiven(written)
	}

	key, other := r.Place(written, r.NamespaceOfNames()), written
	if key == written {
		other.Namespace = r.NamespaceOfNames()
	}
	other.Name, _, _ = strings.Cut(other.Name, "@")
	if r.given == "" && other.Namespace != key.Namespace && counts(ctx, other) {
		return key, fmt.Errorf("%s is ambiguous, since your default namespace is %s; write %s or %s",
			written, r.Default(), FullName(key), FullName(other))
	}
	return key, nil
}

// qualify puts the kind before NAME or NAMESPACE/NAME, and the chosen namespace before a bare name.
func (r *Resolver) qualify(kind api.Table, name string) string {
	key := r.Place(api.Key{Kind: kind.Name, Name: name}, r.NamespaceOfNames())
	if !kind.Namespaced || strings.Contains(name, "/") {
		key.Namespace = ""
	}
	return key.String()
}

// OfKind parses the argument of a command for one built-in kind: NAME or NAMESPACE/NAME, with or without that kind.
func (r *Resolver) OfKind(ctx context.Context, kind, name string) (*apiv1.Key, error) {
	if !strings.HasPrefix(name, strings.ToLower(kind)+"/") {
		name = r.qualify(kinds.Catalog().Table(kind), name)
	} else if _, err := r.parseWithKind(ctx, kinds.Catalog(), name, r.hasExisted); err != nil { // a deleted volume still has data
		return nil, err
	}
	return r.OneObject(ctx, []string{name})
}
