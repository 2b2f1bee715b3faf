package command

import (
	"cmp"
	"context"
	"fmt"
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
	cmd.Flags().BoolVarP(&r.everywhere, "all-namespaces", "A", false, "all namespaces, even if the context or token has a default")
}

// GivenNamespace returns the value of -n, or "".
func (r *Resolver) GivenNamespace() string { return r.given }

// Namespace returns the namespace from -n, or else the default of the context or token. Without either, and with -A, it
// returns "": lists then cover all namespaces, and names are in the namespace "default".
func (r *Resolver) Namespace() string {
	if r.given != "" || r.everywhere {
		return r.given
	}
	return r.conn.defaultNamespace()
}

// HasDefault reports whether the context or token has a default namespace.
func (r *Resolver) HasDefault() bool { return r.conn.defaultNamespace() != "" }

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
func (r *Resolver) NamespaceOfNames() string { return cmp.Or(r.Namespace(), api.DefaultNamespace) }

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

// parseWithKind parses KIND/NAME or KIND/NAMESPACE/NAME. Only -n moves KIND/NAME out of the namespace "default". The default
// of a context does not, because messages name objects in that form, and people paste them.
func (r *Resolver) parseWithKind(all *api.Catalog, s string) (api.Key, error) {
	key, err := all.ParseKey(s)
	if err != nil || key.Namespace == "" || r.given == "" {
		return key, err
	}
	if strings.Count(s, "/") == 2 {
		return key, r.CheckGiven(key)
	}

	key.Namespace = r.given
	return key, nil
}

// fullName puts the kind before NAME or NAMESPACE/NAME, and the chosen namespace before a bare name.
func (r *Resolver) fullName(kind api.Table, name string) string {
	if namespace := r.NamespaceOf(kind); namespace != "" && !strings.Contains(name, "/") {
		name = namespace + "/" + name
	}
	return strings.ToLower(kind.Name) + "/" + name
}

// OfKind parses the argument of a command for one built-in kind: NAME or NAMESPACE/NAME, with or without that kind.
func (r *Resolver) OfKind(ctx context.Context, kind, name string) (*apiv1.Key, error) {
	if !strings.HasPrefix(name, strings.ToLower(kind)+"/") {
		name = r.fullName(kinds.Catalog().Table(kind), name)
	}
	return r.OneObject(ctx, []string{name})
}
