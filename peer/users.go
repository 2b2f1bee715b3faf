package peer

import (
	"cmp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

// users calls visit for each object that uses another one, with what a change of its values does to it. It leaves out
// children, for which their parent stands. A deleted parent is no user, although its children outlive it by a moment.
func (c *Core) users(source api.Key, changed func(name string) bool, visit func(user api.Key, effects []string)) {
	for _, o := range c.Cluster(nil).Users(source) {
		user, err := c.Catalog().ParseKey(cmp.Or(o.Fields.String(engine.FieldParent), o.Key.String()))
		if err != nil || o.Deleted {
			continue
		}
		if _, live := c.engine.Live(crdt.Ref(user)); live {
			visit(user, nil)
		}
	}
	if !kinds.Catalog().Table(source.Kind).HoldsValues {
		return
	}
	for _, k := range kinds.All() {
		for _, o := range lifecycle.PossibleUsers(c.Cluster(nil), &k, source) {
			if effects := k.Uses(o.Fields, source, changed); len(effects) > 0 {
				visit(o.Key, effects)
			}
		}
	}
}

// Users returns the objects that use another one, such as a config or a volume. A parent stands for its children.
func Users(c *Core, source api.Key) (list []api.Key) {
	c.users(source, func(string) bool { return true }, func(user api.Key, _ []string) {
		if !slices.Contains(list, user) {
			list = append(list, user)
		}
	})
	return list
}

// Needs returns the volumes that an object with a spec declares or mounts.
func Needs(c *Core, key api.Key, spec api.Fields) []lifecycle.Need {
	needs := c.engine.Builtin(key.Kind).Needs
	if needs == nil {
		return nil
	}
	return needs(key, spec)
}

// effectsOnUsers describes what a change of an object's values does to the objects that use them.
func (c *Core) effectsOnUsers(source api.Key, diff []api.FieldDiff) (list []string) {
	changed := func(name string) bool {
		return slices.ContainsFunc(diff, func(d api.FieldDiff) bool { return strings.HasSuffix(d.Path, "."+api.Join(name)) })
	}
	if len(diff) > 0 && kinds.Catalog().Table(source.Kind).HoldsValues {
		c.users(source, changed, func(user api.Key, effects []string) {
			list = append(list, user.String()+": "+strings.Join(effects, ", "))
		})
	}
	return list
}

// rejectDeletionInUse refuses to delete an object whose values others use, unless the same edits change these.
func (c *Core) rejectDeletionInUse(edits []Edit) *api.Error {
	for _, e := range edits {
		if e.Kind != EditDelete && e.Switch.Target != lifecycle.Deleted {
			continue
		}
		var users []string
		for _, user := range Users(c, e.Key) {
			if !slices.ContainsFunc(edits, func(other Edit) bool { return other.Key == user }) {
				users = append(users, user.String())
			}
		}
		if len(users) > 0 {
			return api.Errorf(api.Invalid, "%s is used by %s; change or delete that first", e.Key, strings.Join(users, ", "))
		}
	}
	return nil
}
