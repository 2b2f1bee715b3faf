package rollback

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
)

// KeepVisitorsOut keeps a rollback from giving a removed user of a site their password back, unless it is the rollback of that secret
// alone. The notes name these users, and all others whom a site admits again.
func KeepVisitorsOut(c *peer.Core, undoing []peer.Edit, mode admit.Mode) (edits []peer.Edit, notes []string) {
	now := specs{}
	for _, kind := range []string{"Site", "Secret"} {
		for _, o := range c.Cluster(nil).Objects(kind) {
			if !o.Deleted {
				now[o.Key] = o.Fields
			}
		}
	}

	next := now.after(undoing)
	for _, e := range undoing {
		returning := lacking(e.Fields.Keys(secret.Values), now[e.Key].Keys(secret.Values))
		if mode != admit.Exact && now[e.Key] != nil && len(returning) > 0 && next.hasUsersIn(e.Key) {
			e.Fields = withoutValues(e.Fields, returning)
			next[e.Key] = e.Fields
			const format = "%s stays without %s, whom a site would admit again; `peer history %[1]s` lists the revisions that --to takes"
			notes = append(notes, fmt.Sprintf(format, e.Key, strings.Join(returning, ", ")))
		}
		edits = append(edits, e)
	}

	for _, key := range slices.SortedFunc(maps.Keys(next), api.Key.Compare) {
		before := now.usersOf(key)
		if admitted := lacking(next.usersOf(key), before); len(admitted) > 0 && len(before) > 0 {
			notes = append(notes, fmt.Sprintf("%s admits %s again", key, strings.Join(admitted, ", ")))
		}
	}
	return edits, notes
}

// specs holds some objects of a cluster.
type specs map[api.Key]api.Fields

// usersOf returns the users whom a site admits by a password, sorted.
func (s specs) usersOf(key api.Key) (names []string) {
	for _, users := range site.UserSecrets(key.Namespace, s[key]) {
		names = append(names, s[users].Keys(secret.Values)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// hasUsersIn reports whether a site takes its users from a secret.
func (s specs) hasUsersIn(users api.Key) bool {
	for key, f := range s {
		if slices.Contains(site.UserSecrets(key.Namespace, f), users) {
			return true
		}
	}
	return false
}

// lacking returns the names that a list lacks.
func lacking(names, list []string) (missing []string) {
	for _, name := range names {
		if !slices.Contains(list, name) {
			missing = append(missing, name)
		}
	}
	return missing
}

func withoutValues(f api.Fields, names []string) api.Fields {
	f = f.Clone()
	for _, name := range names {
		for _, group := range []string{secret.Values, secret.Generate, secret.SetBy} {
			delete(f, api.Child(group, name))
		}
	}
	return f
}
