package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// Store is a cluster that also reveals the values of secrets, and describes its machines.
type Store interface {
	Cluster
	Reveal(context.Context, *apiv1.RevealRequest) (*apiv1.RevealResponse, error)
	Machines(context.Context, *apiv1.MachinesRequest) (*apiv1.MachinesResponse, error)
}

// store reads the variables that earlier applies have left in the cluster. The zero value has none.
//
// A variable that only shapes a spec is in the inventory. A credential is a value of the project's secret, under its own name. The
// others together are one versioned value. The inventory refers to that, so they go back with a rollback.
type store struct {
	memory
	// isDeployed means that the project has an inventory, or has left data behind.
	isDeployed bool
	// seen is the state of the inventory, as in [api.Seen].
	seen string
	// secret is the spec of the project's secret, and names lists its values.
	secret api.Fields
	names  []string

	fetch     func(name string) (*apiv1.RevealResponse, error)
	fetchSpec func(api.Key) (api.Fields, error)
	specs     map[api.Key]api.Fields // see specOf
	revealed  map[string]string
	hidden    map[string]string // see settings
	shared    map[string]string // see values
	failed    error
}

// Keys of the stored entries that are no variable's current value. No variable has such a name.
func beforeKey(variable string) string { return "before " + variable } // the value that the shell has replaced
func lineKey(variable string) string   { return "line " + variable }   // the line of an env file that builds it from others
func fileKey(name string) string       { return "file " + name }       // the text of an optional env_file; plain if there is none

const (
	// valuesKey is the entry of the inventory with the reference to [store.values].
	valuesKey = "other values"
	// versionKey is the setting with the key for [variables.version].
	versionKey = "version key"
)

func readStore(ctx context.Context, c Store, project string) (*store, error) {
	if c == nil || project == "" {
		return &store{}, nil
	}

	key := secret.Key(Namespace(project), variablesSecret)
	values, err := get(ctx, c, key)
	if err != nil {
		return nil, err
	}
	list, seen, err := lastInventory(ctx, c, key.Namespace, values != nil)
	if err != nil {
		return nil, err
	}

	s := &store{memory: memoryOf(list), isDeployed: list != nil, seen: seen, secret: values.GetFields(), revealed: map[string]string{}}
	s.names = s.secret.Keys(secret.Values)
	s.fetch = func(name string) (*apiv1.RevealResponse, error) {
		return c.Reveal(ctx, &apiv1.RevealRequest{Key: client.KeyTo(key), Name: name})
	}
	s.specs = map[api.Key]api.Fields{}
	s.fetchSpec = func(key api.Key) (api.Fields, error) { return revealedSpec(ctx, c, key) }
	return s, nil
}

// specOf returns the [revealedSpec] of another object.
func (s *store) specOf(key api.Key) api.Fields {
	spec, done := s.specs[key]
	if done || s.fetchSpec == nil || s.failed != nil {
		return spec
	}
	s.specs[key], s.failed = s.fetchSpec(key)
	return s.specs[key]
}

// lastInventory returns the fields of a project's inventory, or nil. That of a deleted project counts while its secret or a volume
// remains, since the data was made with those variables.
func lastInventory(ctx context.Context, c Cluster, namespace string, hasSecret bool) (_ api.Fields, seen string, _ error) {
	key := config.Key(namespace, inventory)
	list, err := get(ctx, c, key)
	if list != nil || err != nil {
		return list.GetFields(), api.Seen(list.GetId(), list.GetRev()), err
	}

	if !hasSecret {
		volumes, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Volume", Namespace: namespace})
		remains := func(o *apiv1.Object) bool { return !o.GetDeleting() }
		if err != nil || !slices.ContainsFunc(volumes.GetObjects(), remains) {
			return nil, api.SeenNone, err
		}
	}
	last, err := lastOf(ctx, c, key)
	return last.GetFields(), api.SeenNone, err
}

// endOfTime is later than each revision, whatever the clocks of this computer and the cluster say.
const endOfTime = "2200-01-01T00:00:00Z"

// lastOf returns an object with its newest spec, also a deleted one. It is nil if there never was one.
func lastOf(ctx context.Context, c Cluster, key api.Key) (*apiv1.Object, error) {
	got, err := c.Get(ctx, &apiv1.GetRequest{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name, At: endOfTime})
	if list := got.GetObjects(); len(list) > 0 {
		return list[0], nil
	}
	if client.Is(err, api.NotFound) {
		return nil, nil
	}
	return nil, err
}

// isWithheld reports whether the caller may not reveal a value, or asks a member that lacks it.
func isWithheld(err error) bool {
	return client.Is(err, api.Forbidden) || client.Is(err, api.Unauthorized)
}

// reveal returns a value of the secret. It finds none for a person who lacks the right, and so can't apply the project either.
// The audit trail records each, so it is called only if a reference won't do.
func (s *store) reveal(name string) (string, bool) {
	value, done := s.revealed[name]
	if done || s.failed != nil || !slices.Contains(s.names, name) {
		return value, done
	}

	got, err := s.fetch(name)
	if isWithheld(err) {
		return "", false
	}
	if err != nil {
		s.failed = fmt.Errorf("read the stored value of %s: %w", name, err)
		return "", false
	}
	s.revealed[name] = got.GetValue()
	return got.GetValue(), true
}

// settings returns the stored lines and files. They may hold credentials, and so stay in a rollback. It is empty if a person has
// damaged them.
func (s *store) settings() map[string]string {
	if s.hidden == nil {
		text, _ := s.reveal(secret.Settings)
		s.hidden = decodeMap[string](text)
	}
	return s.hidden
}

// values returns the variables that are neither credentials nor in the inventory.
func (s *store) values() map[string]string {
	if s.shared == nil {
		var text string
		for _, name := range referredTo(s.plain[valuesKey]) {
			text, _ = s.reveal(name)
		}
		s.shared = decodeMap[string](text)
	}
	return s.shared
}

// decodeMap returns the entries of a JSON object, and none for any other text.
func decodeMap[T any](text string) map[string]T {
	var m map[string]T
	if json.Unmarshal([]byte(text), &m) != nil || m == nil {
		return map[string]T{}
	}
	return m
}

// value returns a stored entry, or a reference to it if it is in the secret under its own name.
func (s *store) value(name string) (string, bool) {
	if text, found := s.plain[name]; found {
		return text, true
	}
	if text, found := s.values()[name]; found {
		return text, true
	}
	if slices.Contains(s.names, name) {
		return referenceTo(name), true
	}
	return "", false
}

// isAmbiguous reports whether included projects have had several values for a credential.
func (s *store) isAmbiguous(name string) bool { return slices.Contains(s.names, name+".2") }

// hasGeneratedOther reports whether the secret has a generated value under a name, and that differs from a given one.
func (s *store) hasGeneratedOther(name, given string) bool {
	if !s.secret.Has(api.Child(secret.Generate, name)) {
		return false
	}
	stored, isKnown := s.reveal(name)
	return isKnown && stored != given
}
