package identity

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
)

// User is a person or a token, as the log describes it. The lists are shared, and must not be changed.
type User struct {
	Name  string
	Keys  []string // sorted; see [UserChange]
	Roles []Role   // sorted by namespace and name
	// Waiting holds the keys that a restore has suspended, sorted. They count again once a change adds them.
	Waiting []string
	// Expires is zero for a user without an end.
	Expires time.Time
	// Record created the user, at the time Created. Creator asked for that, or has taken the token over since; see [TakeOver].
	Record  crdt.ID
	Creator string
	Created time.Time
}

// IsToken reports whether the user's key is in a token, and is not an SSH key.
func (u User) IsToken() bool {
	isTokenKey := func(key string) bool { return strings.HasPrefix(key, tokenKeyType) }
	return slices.ContainsFunc(u.Keys, isTokenKey) || slices.ContainsFunc(u.Waiting, isTokenKey)
}

// Users holds the users of a cluster at one time. It is immutable.
type Users struct {
	// Records is the number of valid records about users.
	Records int
	byName  map[string]User
	byKey   map[string]string // the name of each key's holder
}

// Users returns the cluster's users, or nil if users were never turned on.
func (s *Snapshot) Users() *Users { return s.users }

// List returns all users, sorted by name.
func (u *Users) List() []User {
	return slices.SortedFunc(maps.Values(u.byName), func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
}

// ByName returns the user with a name.
func (u *Users) ByName(name string) (User, bool) {
	user, ok := u.byName[name]
	return user, ok
}

// ByKey returns the user with a key. If concurrent changes gave it to several, it is the first of them by name.
func (u *Users) ByKey(key string) (User, bool) {
	name, held := u.byKey[key]
	return u.byName[name], held
}

// TokensOf returns the tokens that end with a user: its own, then those of these tokens, and so on.
func (u *Users) TokensOf(name string) (tokens []User) {
	all := u.List()
	creators := []string{name}
	for i := 0; i < len(creators); i++ {
		for _, user := range all {
			if user.IsToken() && user.Creator == creators[i] && !slices.Contains(creators, user.Name) {
				creators = append(creators, user.Name)
				tokens = append(tokens, user)
			}
		}
	}
	return tokens
}

// placedChange is a valid change of a user, with the position of its record.
type placedChange struct {
	UserChange
	at int
}

// findUsers folds the valid changes of users.
func (v *view) findUsers() *Users {
	if v.lock == noLock {
		return nil
	}

	lock := v.nodes[v.lock].rec.Body.(Lock)
	recovery := UserChange{
		Name: RecoveryUser, By: lock.Admin.By, Create: true, AddKeys: []string{TokenKey(lock.Recovery)}, AddRoles: []Role{{Name: AdminRole}},
	}
	changes := map[string][]placedChange{lock.Admin.Name: {{lock.Admin, v.lock}}}
	changes[RecoveryUser] = []placedChange{{recovery, v.lock}}
	valid := v.counting(v.userChanges)
	for _, i := range valid {
		c := v.nodes[i].rec.Body.(UserChange)
		changes[c.Name] = append(changes[c.Name], placedChange{c, i})
	}

	users := &Users{Records: len(valid), byName: map[string]User{}, byKey: map[string]string{}}
	var orphans []string
	for name := range changes {
		user, owned, exists := v.foldUser(changes[name])
		if !exists {
			continue
		}
		users.byName[name] = user
		if user.IsToken() && v.hasConcurrentRemoval(changes[user.Creator], owned) {
			orphans = append(orphans, name)
		}
	}

	for _, name := range orphans {
		for _, token := range users.TokensOf(name) {
			delete(users.byName, token.Name)
		}
		delete(users.byName, name)
	}
	for _, user := range slices.Backward(users.List()) {
		for _, key := range user.Keys {
			users.byKey[key] = user.Name
		}
	}
	return users
}

// hasConcurrentRemoval reports whether one of some changes removes its user, and neither it nor the record at a position has seen the
// other. The machine that removes a user removes the tokens that it knows; this covers those that a cut-off machine has made meanwhile.
func (v *view) hasConcurrentRemoval(changes []placedChange, at int) bool {
	return slices.ContainsFunc(changes, func(c placedChange) bool {
		return c.Remove && !v.nodes[c.at].past.has(at) && !v.nodes[at].past.has(c.at)
	})
}

// foldUser returns the user that the changes of one name leave. They must be in order. owned is the position of the record that names
// its Creator.
func (v *view) foldUser(changes []placedChange) (_ User, owned int, exists bool) {
	// stands reports whether a change has seen every other one that undoes it.
	stands := func(c placedChange, undoes func(placedChange) bool) bool {
		return !slices.ContainsFunc(changes, func(other placedChange) bool { return undoes(other) && !v.nodes[c.at].past.has(other.at) })
	}

	first := slices.IndexFunc(changes, func(c placedChange) bool {
		return c.Create && stands(c, func(other placedChange) bool { return other.Remove })
	})
	if first < 0 {
		return User{}, 0, false
	}

	created, nd := changes[first], v.nodes[changes[first].at]
	user := User{Name: created.Name, Record: nd.rec.id, Creator: created.By, Created: time.UnixMilli(crdt.Millis(nd.rec.Stamp))}
	if created.ExpiresUnixMillis != 0 {
		user.Expires = time.UnixMilli(int64(created.ExpiresUnixMillis))
	}

	owned = created.at
	for _, c := range changes {
		if c.at != created.at && !v.nodes[c.at].past.has(created.at) {
			continue // it was meant for an earlier user of this name, or for a rival
		}
		if user.IsToken() && len(c.AddRoles) > 0 && !c.Create {
			user.Creator = c.By
			owned = c.at
		}
		user.Waiting = waitingAfter(user.Waiting, c.UserChange)
		for _, key := range c.AddKeys {
			if stands(c, func(other placedChange) bool { return slices.Contains(other.DropKeys, key) }) {
				user.Keys = append(user.Keys, key)
			}
		}
		for _, role := range c.AddRoles {
			if stands(c, func(other placedChange) bool { return slices.Contains(other.DropRoles, role) }) {
				user.Roles = append(user.Roles, role)
			}
		}
	}

	slices.Sort(user.Keys)
	slices.Sort(user.Waiting)
	slices.SortFunc(user.Roles, func(a, b Role) int { return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name)) })
	user.Keys, user.Roles = slices.Compact(user.Keys), slices.Compact(user.Roles)
	return user, owned, true
}
