package command

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds"
)

// presence reports whether an object counts when a name is resolved. One that the user may not see never does.
type presence func(context.Context, api.Key) bool

// exists is the presence of live objects.
func (r *Resolver) exists(ctx context.Context, key api.Key) bool {
	_, err := r.conn.GetOne(ctx, client.KeyTo(key))
	return err == nil
}

// hasExisted is the presence of live and deleted objects. In doubt, it reports true, since it guards against changing another object.
func (r *Resolver) hasExisted(ctx context.Context, key api.Key) bool {
	_, err := r.conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key)})
	return !client.Is(err, api.NotFound) && !client.Is(err, api.Forbidden)
}

// anyWorkload reports whether a pod, deployment or job with a key's namespace and name counts.
func anyWorkload(ctx context.Context, key api.Key, counts presence) bool {
	return slices.ContainsFunc(WorkloadKinds, func(kind string) bool {
		return counts(ctx, api.Key{Kind: kind, Namespace: fromCompose(key.Namespace), Name: fromCompose(key.Name)})
	})
}

// PastObject is like OneObject, but a name without a kind may also be that of a deleted pod, deployment or job.
func (r *Resolver) PastObject(ctx context.Context, args []string) (*apiv1.Key, error) {
	key, ok := r.WithoutKind(ctx, args)
	if !ok {
		return r.oneObject(ctx, args, r.hasExisted)
	}

	if existing, ok := r.workload(ctx, key); ok {
		return client.KeyTo(existing), nil
	}
	if deleted, ok := r.DeletedWorkload(ctx, key); ok {
		return client.KeyTo(deleted), nil
	}
	return r.OneObject(ctx, args)
}

// WithoutKind parses NAME or NAMESPACE/NAME as the key of a pod. It reports false for other arguments.
func (r *Resolver) WithoutKind(ctx context.Context, args []string) (api.Key, bool) {
	if len(args) != 1 {
		return api.Key{}, false
	}
	if word, _, two := strings.Cut(args[0], "/"); two {
		if _, ok := r.kindOrCounterpart(ctx, word); ok {
			return api.Key{}, false
		}
	}

	all := kinds.Catalog()
	key, err := all.ParseKey(r.qualify(all.Table("Pod"), args[0]))
	return key, err == nil && r.CheckGiven(key) == nil
}

// DeletedWorkload returns the pod, deployment or job with the key's namespace and name that was changed last.
func (r *Resolver) DeletedWorkload(ctx context.Context, key api.Key) (found api.Key, ok bool) {
	var latest int64
	for _, kind := range WorkloadKinds {
		key.Kind = kind
		got, _ := r.conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: client.KeyTo(key)}) // it fails if the object never existed
		for _, e := range got.GetEntries() {
			if !ok || e.GetTimeMs() > latest {
				found, latest, ok = key, e.GetTimeMs(), true
			}
		}
	}
	return found, ok
}

// NeverExisted reports whether the peer says that it has no history of an object.
func (r *Resolver) NeverExisted(ctx context.Context, key *apiv1.Key) bool {
	_, err := r.conn.Peer().History(ctx, &apiv1.HistoryRequest{Key: key})
	return client.Is(err, api.NotFound)
}

// allKeys returns the keys of all objects, or none if the peer doesn't answer.
func (r *Resolver) allKeys(ctx context.Context) []api.Key {
	if r.keys == nil {
		r.keys = r.keysNamed(ctx, "")
	}
	return slices.Clone(r.keys)
}

// keysNamed returns the keys of the objects with a name, or with "" of all. They only serve for hints, so it ignores errors.
func (r *Resolver) keysNamed(ctx context.Context, name string) []api.Key {
	got, _ := r.conn.Peer().Get(ctx, &apiv1.GetRequest{Name: name, Paths: []string{TargetField}}) // any one path keeps the answer small
	var keys []api.Key
	for _, o := range got.GetObjects() {
		keys = append(keys, client.KeyOf(o.GetKey()))
	}
	return keys
}

// misspeltNamespace returns the error for NAMESPACE/NAME whose namespace has no objects. It returns nil if the word was
// more likely meant as a kind.
func (r *Resolver) misspeltNamespace(ctx context.Context, key api.Key) error {
	var all, withName []string
	keys := r.allKeys(ctx)
	for _, k := range keys {
		all = append(all, k.Namespace)
		if k.Name == key.Name {
			withName = append(withName, k.Namespace)
		}
	}

	// Of equally near words, the first wins.
	kindNames := r.Known(ctx).Names()
	nearest := api.Nearest(key.Namespace, slices.Concat(withName, kindNames, slices.Compact(all)))
	_, _, instead := r.Known(ctx).Counterpart(key.Namespace)
	switch {
	case slices.Contains(kindNames, nearest):
		return nil
	case nearest != "":
		return api.Errorf(api.NotFound, "the namespace %q has no objects; did you mean %s/%s?", key.Namespace, nearest, key.Name)
	case len(keys) == 0 || instead != "":
		return nil
	}

	advice := cmp.Or(similarWorkload(key.Name, keys), "; `peer get` lists the objects, and `peer explain ?` the kinds")
	return api.Errorf(api.NotFound, "%q is neither a kind nor a namespace with objects%s", key.Namespace, advice)
}

// similarWorkload returns "; did you mean OBJ?" for the pod, deployment or job of any namespace with the nearest name, or "".
func similarWorkload(name string, keys []api.Key) string {
	var names []string
	byName := map[string]api.Key{}
	for _, k := range keys {
		if slices.Contains(WorkloadKinds, k.Kind) {
			names = append(names, k.Name)
			byName[k.Name] = cmp.Or(byName[k.Name], k)
		}
	}

	if nearest := api.Nearest(name, names); nearest != "" {
		return "; did you mean " + byName[nearest].String() + "?"
	}
	return ""
}

// WithSuggestion returns the error of a call about an object, or a better one if the object's name is mistyped.
func (r *Resolver) WithSuggestion(ctx context.Context, key *apiv1.Key, err error) error {
	if !client.Is(err, api.NotFound) {
		return err
	}
	return cmp.Or(r.Mistyped(ctx, key), err)
}

// Mistyped returns an error that suggests a similar object, if there is one and the given object never existed.
func (r *Resolver) Mistyped(ctx context.Context, key *apiv1.Key) error {
	if key.GetName() == "" || strings.Contains(key.GetName(), "@") || !r.NeverExisted(ctx, key) {
		return nil
	}

	missing := client.KeyOf(key)
	if r.exists(ctx, missing) {
		return nil
	}
	if hint := r.DidYouMean(ctx, missing); hint != "" {
		return api.Errorf(api.NotFound, "%s does not exist%s", missing, hint)
	}
	return nil
}

// DidYouMean returns "; did you mean OBJ?" for the existing object that is nearest to a missing one, or "". Pods,
// deployments and jobs stand for each other, since people leave their kinds out.
func (r *Resolver) DidYouMean(ctx context.Context, missing api.Key) string {
	related := []string{missing.Kind}
	if slices.Contains(WorkloadKinds, missing.Kind) {
		related = WorkloadKinds
	}
	keys := slices.DeleteFunc(r.allKeys(ctx), func(k api.Key) bool { return !slices.Contains(related, k.Kind) })

	// Either the name or the namespace is wrong.
	var names, namespaces []string
	for _, k := range keys {
		if k.Namespace == missing.Namespace {
			names = append(names, k.Name)
		} else if k.Name == missing.Name {
			namespaces = append(namespaces, k.Namespace)
		}
	}
	meant := missing
	if name := api.Nearest(missing.Name, names); name != "" {
		meant.Name = name
	} else {
		meant.Namespace = api.Nearest(missing.Namespace, namespaces)
	}

	for _, k := range keys {
		if k.Namespace == meant.Namespace && k.Name == meant.Name {
			return "; did you mean " + k.String() + "?"
		}
	}
	return ""
}
