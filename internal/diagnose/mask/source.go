package mask

import (
	"context"
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Source makes the masks of pods.
type Source struct {
	Core *peer.Driver
	// Value returns the value of a secret's reference, if this machine has it.
	Value func(key api.Key, ref string) (string, bool)
}

// Of returns the mask for a pod that uses secrets. It covers all revisions of the pod and of its secrets, because a
// container may still run with older ones. Of returns false if the output must be withheld.
func (s Source) Of(ctx context.Context, key api.Key, id string) (Mask, bool) {
	specs, ok := s.specs(ctx, key, id)
	if !ok {
		return Mask{}, false
	}

	return ofSpecs(key.Namespace, specs, func(key api.Key) ([]version, bool) { return s.versions(ctx, key) })
}

// version is one value that a secret has or had.
type version struct {
	name, value string
	missing     bool // the value was erased, or has not arrived
}

func ofSpecs(namespace string, specs []api.Fields, versionsOf func(api.Key) ([]version, bool)) (Mask, bool) {
	used := map[api.Key][]string{} // the names of the values; "" stands for all
	for _, spec := range specs {
		for _, u := range pod.SecretUses(namespace, spec) {
			if u.Unpacked { // the container gets other bytes than those of the value
				return Mask{}, false
			}
			used[u.Secret] = append(used[u.Secret], u.Name)
		}
	}
	if len(used) == 0 {
		return Mask{}, false
	}

	values := map[string]bool{}
	for key, names := range used {
		versions, ok := versionsOf(key)
		if !ok {
			return Mask{}, false
		}
		for _, v := range versions {
			given := slices.Contains(names, "") || slices.Contains(names, v.name)
			switch {
			case !v.missing && !tooShort(v.value):
				values[v.value] = true
			case given:
				return Mask{}, false
			}
		}
	}
	return New(slices.Collect(maps.Keys(values))...)
}

// specs returns the current spec of a pod, and those of all its revisions.
func (s Source) specs(ctx context.Context, key api.Key, id string) ([]api.Fields, bool) {
	all := s.incarnations(ctx, key)
	i := slices.IndexFunc(all, func(o *crdt.Object) bool { return engine.ShortID(o) == id })
	if i < 0 {
		return nil, false
	}

	specs := []api.Fields{all[i].Values()}
	for rev, version := range all[i].Versions() {
		if rev.IsRev {
			specs = append(specs, version.Spec())
		}
	}
	return specs, true
}

// versions returns the values of all incarnations of a secret. It returns false if the core knows none.
func (s Source) versions(ctx context.Context, key api.Key) (list []version, ok bool) {
	all := s.incarnations(ctx, key)
	for _, o := range all {
		for _, rev := range o.Revs() {
			written := api.Fields{}
			for _, op := range rev.Ops {
				if op.Value != "" {
					written[op.Path] = op.Value
				}
			}
			for name, ref := range written.Map(secret.Values) {
				value, found := s.Value(key, ref)
				list = append(list, version{name: name, value: value, missing: !found})
			}
		}
	}
	return list, len(all) > 0
}

// incarnations returns nil if the core doesn't answer.
func (s Source) incarnations(ctx context.Context, key api.Key) []*crdt.Object {
	var all []*crdt.Object
	if err := s.Core.Query(ctx, func(c *peer.Core) { all = c.Incarnations(key) }); err != nil {
		return nil
	}
	return all
}
