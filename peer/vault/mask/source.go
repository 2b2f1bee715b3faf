package mask

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// rememberFor is how long a [Source] keeps a value or its credentials in memory.
const rememberFor = time.Minute

// Source finds the credentials of pods. It must not be copied.
type Source struct {
	// Core is nil while a peer is being purged.
	Core *peer.Driver
	// Value returns the value of a secret's reference, if this machine has it.
	Value func(key api.Key, ref string) (string, bool)

	mu sync.Mutex // guards the fields below
	// delivered holds the values that containers have just got, by version. The vault may store them a little later.
	delivered map[string]remembered[string]
	searched  map[search]remembered[[]string]
}

// search names the result of [credentialsIn], which takes long for a large file.
type search struct {
	role
	ref string
}

type remembered[T any] struct {
	value T
	at    time.Time
}

// Deliver notes the values that a container is about to get, and their versions, by name. It reports whether one is a new secret.
func (s *Source) Deliver(source api.Key, values, versions map[string]string) (isNew bool) {
	if !secret.Is(source) {
		return false
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire()

	for name, version := range versions {
		_, known := s.delivered[version]
		isNew = isNew || !known
		s.delivered[version] = remembered[string]{values[name], time.Now()}
	}
	return isNew
}

func (s *Source) expire() {
	if s.delivered == nil {
		s.delivered, s.searched = map[string]remembered[string]{}, map[search]remembered[[]string]{}
	}
	maps.DeleteFunc(s.delivered, func(_ string, r remembered[string]) bool { return time.Since(r.at) > rememberFor })
	maps.DeleteFunc(s.searched, func(_ search, r remembered[[]string]) bool { return time.Since(r.at) > rememberFor })
}

// Of returns the mask for the quotes of a pod's output. It returns false if they must be withheld, because a value that the pod
// may have got is missing, or is a credential that is too short.
func (s *Source) Of(ctx context.Context, key api.Key, id string) (Mask, bool) {
	found, complete, err := s.find(ctx, key, id)
	m, _ := New(found...)
	return m, complete && err == nil
}

// Credentials returns those credentials of a pod that this machine has and can mask, sorted. It covers all revisions of the pod and
// of its secrets, because a container may still run with older ones.
func (s *Source) Credentials(ctx context.Context, key api.Key, id string) ([]string, error) {
	found, _, err := s.find(ctx, key, id)
	return found, err
}

// version is one value that a secret or a config has or had. The ref of a config's value is its content.
type version struct{ name, ref string }

func (s *Source) find(ctx context.Context, key api.Key, id string) (found []string, complete bool, err error) {
	if s.Core == nil {
		return nil, false, nil
	}

	var pods []*crdt.Object
	if err := s.Core.Query(ctx, func(c *peer.Core) { pods = c.Incarnations(key) }); err != nil {
		return nil, false, err
	}
	i := slices.IndexFunc(pods, func(o *crdt.Object) bool { return engine.ShortID(o) == id })
	if i < 0 {
		return nil, false, nil
	}

	u, sources := usesOf(key.Namespace, specsOf(pods[i])), map[api.Key][]*crdt.Object{}
	err = s.Core.Query(ctx, func(c *peer.Core) {
		for v := range u.given {
			sources[v.secret] = c.Incarnations(v.secret)
		}
		for key := range u.configs {
			sources[key] = c.Incarnations(key)
		}
	})
	if err != nil {
		return nil, false, err
	}

	versions := map[api.Key][]version{}
	for key, incarnations := range sources {
		versions[key] = versionsOf(incarnations)
	}
	found, complete = s.collect(u, versions)
	return found, complete, nil
}

// collect returns the credentials in all versions of the secrets and configs that a pod uses. complete is false if one that it got from
// a secret can't be masked.
func (s *Source) collect(u uses, versions map[api.Key][]version) (found []string, complete bool) {
	s.mu.Lock()
	s.expire()
	s.mu.Unlock()

	found, complete = slices.DeleteFunc(u.literal, u.isPublic), true
	for key, list := range versions {
		complete = complete && (len(list) > 0 || u.configs[key]) // else the secret has not arrived, or was collected
		for _, v := range list {
			name := valueName{key, v.name}
			credentials, maskable := s.search(search{role{name, has(u.archives, name), u.passwords[name]}, v.ref})
			for _, credential := range credentials {
				switch {
				case u.isPublic(credential):
				case len(credential) < minValue:
					maskable = false
				default:
					found = append(found, credential)
				}
			}
			complete = complete && (maskable || !has(u.given, name))
		}
	}

	slices.Sort(found)
	return slices.Compact(found), complete
}

// search returns the credentials in one version of a value. It returns false if that was erased, or has not arrived.
func (s *Source) search(what search) ([]string, bool) {
	s.mu.Lock()
	result, isKnown := s.searched[what]
	delivered, isDelivered := s.delivered[config.Version(what.ref)]
	s.mu.Unlock()
	if isKnown {
		return result.value, true
	}

	value, isHeld := delivered.value, true
	switch {
	case !secret.Is(what.secret):
		value = what.ref
	case !isDelivered:
		value, isHeld = s.Value(what.secret, what.ref)
	}
	if !isHeld {
		return nil, false
	}
	found := credentialsIn(what.role, value)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.searched[what] = remembered[[]string]{found, time.Now()}
	return found, true
}

// specsOf returns the current spec of a pod, and those of all its revisions.
func specsOf(o *crdt.Object) []api.Fields {
	specs := []api.Fields{o.Values()}
	for rev, version := range o.Versions() {
		if rev.IsRev {
			specs = append(specs, version.Spec())
		}
	}
	return specs
}

// versionsOf returns the values of all incarnations of a secret or a config.
func versionsOf(incarnations []*crdt.Object) (list []version) {
	for _, o := range incarnations {
		for _, rev := range o.Revs() {
			written := api.Fields{}
			for _, op := range rev.Ops {
				if op.Value != "" {
					written[op.Path] = op.Value
				}
			}
			for name, ref := range config.Entries(written) {
				list = append(list, version{name, ref})
			}
		}
	}
	return list
}
