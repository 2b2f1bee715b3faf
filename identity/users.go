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
	// Expires is zero for a user without an end.
	Expires time.Time
	// Record created the user. Creator asked for that, at the time Created.
	Record  crdt.ID
	Creator string
	Created time.Time
}

// IsToken reports whether the user's key is in a token, and is not an SSH key.
func (u User) IsToken() bool {
	return slices.ContainsFunc(u.Keys, func(key string) bool { return strings.HasPrefix(key, tokenKeyType) })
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
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(changes))) {
		if user, exists := v.foldUser(changes[name]); exists {
			users.byName[name] = user
			for _, key := range user.Keys {
				users.byKey[key] = name
			}
		}
	}
	return users
}

// foldUser returns the user that the changes of one name leave. They must be in order.
func (v *view) foldUser(changes []placedChange) (User, bool) {
	// stands reports whether a change has seen every other one that undoes it.
	stands := func(c placedChange, undoes func(placedChange) bool) bool {
		return !slices.ContainsFunc(changes, func(other placedChange) bool { return undoes(other) && !v.nodes[c.at].past.has(other.at) })
	}

	first := slices.IndexFunc(changes, func(c placedChange) bool {
		return c.Create && stands(c, func(other placedChange) bool { return other.Remove })
	})
	if first < 0 {
		return User{}, false
	}

	created, nd := changes[first], v.nodes[changes[first].at]
	user := User{Name: created.Name, Record: nd.rec.id, Creator: created.By, Created: time.UnixMilli(crdt.Millis(nd.rec.Stamp))}
	if created.ExpiresUnixMillis != 0 {
		user.Expires = time.UnixMilli(int64(created.ExpiresUnixMillis))
	}

	for _, c := range changes {
		if c.at != created.at && !v.nodes[c.at].past.has(created.at) {
			continue // it was meant for an earlier user of this name, or for a rival
		}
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
	slices.SortFunc(user.Roles, func(a, b Role) int { return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name)) })
	user.Keys, user.Roles = slices.Compact(user.Keys), slices.Compact(user.Roles)
	return user, true
}
