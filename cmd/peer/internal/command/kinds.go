package command

import (
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/terminal"
	"starling.dev/starling/kinds"
)

// Resolver turns the words that a person types into kinds and keys. It asks the peer where the words alone don't tell.
type Resolver struct {
	conn *Connection
	term *terminal.Terminal // gets hints

	kinds *api.Catalog        // nil until the peer was asked for it
	keys  []api.Key           // of all objects, for hints; likewise
	hosts map[api.Key]hosting // the results of sharedPod

	given      string // the value of -n
	everywhere bool   // -A
	// unmatched is the last result of ParseKey, if that was for a bare name that no workload has. Otherwise it is zero.
	unmatched api.Key
}

// Catalog returns all kinds that the peer knows. It is called only when the built-in kinds aren't enough.
func (r *Resolver) Catalog(ctx context.Context) (*api.Catalog, error) {
	if r.kinds != nil {
		return r.kinds, nil
	}
	all, err := r.conn.Peer().Catalog(ctx)
	r.kinds, r.term.Kinds = all, all
	return all, err
}

// Known returns all kinds that the peer knows, or the built-in kinds if no peer answers.
func (r *Resolver) Known(ctx context.Context) *api.Catalog {
	if all, err := r.Catalog(ctx); err == nil {
		return all
	}
	return kinds.Catalog()
}

// Kind finds a kind by its name or plural.
func (r *Resolver) Kind(ctx context.Context, word string) (api.Table, bool) {
	if k, ok := kinds.Catalog().KindByName(word); ok || api.CustomKind(word) == "" {
		return k, ok
	}
	all, err := r.Catalog(ctx)
	if err != nil {
		return api.Table{}, false
	}
	return all.KindByName(word)
}

// kindOrCounterpart is like Kind, but also accepts other systems' words for kinds.
func (r *Resolver) kindOrCounterpart(ctx context.Context, word string) (api.Table, bool) {
	kind, ok := r.Kind(ctx, word)
	if !ok {
		kind, ok, _ = r.Known(ctx).Counterpart(word)
	}
	return kind, ok
}

// ParseKey parses the key of an object of any kind. It also accepts other systems' words for kinds. Without a kind, it is a
// pod, deployment or job.
func (r *Resolver) ParseKey(ctx context.Context, s string) (api.Key, error) {
	return r.parseKey(ctx, s, r.exists)
}

func (r *Resolver) parseKey(ctx context.Context, s string, counts presence) (api.Key, error) {
	r.unmatched = api.Key{}
	word, rest, hasSlash := strings.Cut(s, "/")
	if !hasSlash {
		return r.parseBare(ctx, s)
	}
	if _, err := kinds.Catalog().ParseKey(s); err == nil {
		return r.parseWithKind(ctx, kinds.Catalog(), s, counts)
	}

	all := r.Known(ctx)
	if _, known := all.KindByName(word); known {
		return r.parseWithKind(ctx, all, s, counts)
	}
	if word == "ns" && rest != "" { // a namespace may have had this name before it stood for a kind
		if key, ok := r.workload(ctx, api.Key{Namespace: word, Name: rest}); ok {
			return key, r.CheckGiven(key)
		}
	}
	if k, ok, _ := all.Counterpart(word); ok {
		return r.parseWithKind(ctx, all, k.Name+"/"+rest, counts)
	}
	if project, ok := r.NamedProject(ctx, []string{s}); ok {
		return api.Key{}, r.noObject(ctx, project)
	}
	if key, err := all.ParseKey("pod/" + s); err == nil {
		if key, ok := r.workload(ctx, key); ok {
			return key, r.CheckGiven(key)
		}
		if err := r.missingWorkload(ctx, key); err != nil {
			return api.Key{}, err
		}
	}
	return all.ParseKey(s)
}

// parseBare returns the workload of a name. If there is none, it returns a pod, which may have existed or may come.
func (r *Resolver) parseBare(ctx context.Context, name string) (api.Key, error) {
	key, err := kinds.Catalog().ParseKey(name)
	if err != nil {
		return key, err
	}

	key.Namespace = r.NamespaceOfNames()
	key, ok := r.workload(ctx, key)
	if ok {
		return key, nil
	}

	r.unmatched = key
	if _, container := r.sharedPod(ctx, key); container == "" {
		r.hintAtNamesakes(ctx, key)
	}
	return key, nil
}

// WorkloadKinds lists the kinds that a name without a kind may have, in the order in which they are tried.
var WorkloadKinds = []string{"Pod", "Deployment", "Job"}

// missingWorkload returns the error for a name that its namespace lacks. It returns nil if the first word was
// probably meant as a kind.
func (r *Resolver) missingWorkload(ctx context.Context, key api.Key) error {
	objects, _ := r.ObjectsIn(ctx, key.Namespace) // without an answer, the caller reports the kind
	if len(objects) == 0 {
		return r.misspeltNamespace(ctx, key)
	}

	if err := r.guestError(ctx, key); err != nil {
		return err
	}

	var names []string
	for _, o := range objects {
		if slices.Contains(WorkloadKinds, o.GetKey().GetKind()) {
			names = append(names, o.GetKey().GetName())
		}
	}
	return noWorkload(key, api.DidYouMean(key.Name, names))
}

// workload returns the pod, deployment or job that has the namespace and name of the key, if one exists. Of several, it
// returns the first, and names the others in a note.
func (r *Resolver) workload(ctx context.Context, key api.Key) (api.Key, bool) {
	name, _, _ := strings.Cut(key.Name, "@")
	revision := key.Name[len(name):]
	var found []api.Key
	for _, kind := range WorkloadKinds {
		candidate := api.Key{Kind: kind, Namespace: fromCompose(key.Namespace), Name: fromCompose(name)}
		if r.exists(ctx, candidate) {
			found = append(found, candidate)
		}
	}
	if len(found) == 0 {
		return key, false
	}

	for _, other := range found[1:] {
		r.term.Say("note: this is %s; there is also %s", found[0], other)
	}
	found[0].Name += revision
	return found[0], true
}

// fromCompose returns the name that a Compose project or service has here. No object has an underscore in its name.
func fromCompose(name string) string { return strings.ReplaceAll(name, "_", "-") }

// hintAtNamesakes names the objects of other namespaces or kinds that have the name of a key.
func (r *Resolver) hintAtNamesakes(ctx context.Context, key api.Key) {
	for _, other := range r.keysNamed(ctx, key.Name) {
		if other.Namespace != key.Namespace && other.Namespace != "" {
			r.term.Say("note: another namespace has %s", other)
		} else if !slices.Contains(WorkloadKinds, other.Kind) {
			r.term.Say("note: there is %s; write it with its kind", other)
		}
	}
}

// Knowing loads the catalog if the list contains custom kinds.
func (r *Resolver) Knowing(ctx context.Context, list []*apiv1.Object) {
	for _, o := range list {
		if _, builtin := kinds.Catalog().KindByName(o.GetKey().GetKind()); !builtin {
			_, _ = r.Catalog(ctx) // without it, the table has only the common columns
			return
		}
	}
}
