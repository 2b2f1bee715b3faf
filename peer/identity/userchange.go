package identity

import (
	"crypto/ed25519"
	"encoding/base64"
	"regexp"
	"strings"

	"starling.dev/starling/api"
)

// Limits of a [UserChange].
const (
	maxUserName = 64
	maxUserKeys = 32
	maxKeyText  = 3 << 10 // an RSA key of 16,384 bits fits
	maxRoles    = 256
)

// RecoveryUser is the name of the token that a [Lock] creates for its recovery key.
const RecoveryUser = "recovery"

// AdminRole is the role that may do everything, if it is given for the whole cluster.
const AdminRole = "admin"

// Role is a role that a user has. The log does not interpret its name.
type Role struct {
	Name string
	// Namespace is empty if the role is for the whole cluster. It may be a pattern, such as shop-*, which the log does not interpret.
	Namespace string
}

// UserChange creates, changes or removes a user. Of concurrent changes, the one that takes something away wins.
type UserChange struct {
	Name string
	// By is the person who asked for the change, as the issuing machine has verified it.
	By string
	// Create begins a user of this name. Of concurrent creations, the first one counts.
	Create bool
	// ExpiresUnixMillis is when a created user ends; 0 means never. Readers of the log don't judge it.
	ExpiresUnixMillis uint64
	// Remove ends the user.
	Remove bool
	// A key is an SSH key as in authorized_keys, without options and comment, or the result of [TokenKey].
	AddKeys, DropKeys   []string
	AddRoles, DropRoles []Role
}

// TakeOver returns the change that makes a user the Creator of a token. It grants one of the token's roles again. Older peers accept
// that, and no other change of a token does it.
func TakeOver(token User, by string) UserChange {
	return UserChange{Name: token.Name, By: by, AddRoles: token.Roles[:min(len(token.Roles), 1)]}
}

// tokenKeyType begins the key of a token. No SSH key has this type.
const tokenKeyType = "token "

// TokenKey returns the text for the key of a token.
func TokenKey(pub ed25519.PublicKey) string {
	return tokenKeyType + base64.StdEncoding.EncodeToString(pub)
}

// CheckUserName returns an error unless a new user can have the name.
func CheckUserName(name string) error {
	if usable, _ := regexp.MatchString(`^[a-z0-9][a-z0-9._@-]*$`, name); !usable || len(name) > maxUserName {
		return api.Errorf(api.Invalid, "%q can't be a user's name; use up to %d of a-z, 0-9, dots, dashes, underscores and @", name, maxUserName)
	}

	local, _, _ := strings.Cut(name, "@")
	if local == "root" || name == RecoveryUser || strings.HasPrefix(personPrefix+name, api.ProgramAuthor) {
		return api.Errorf(api.Invalid, "the cluster itself writes as root, %s and loop-NAME, so %q can't be a user's name", RecoveryUser, name)
	}
	return nil
}

// ChangeUser creates, changes or removes a user, in the name of a machine or of the recovery key.
func (l *Log) ChangeUser(key ed25519.PrivateKey, clock uint64, c UserChange) (Record, error) {
	users := l.Snapshot().Users()
	if users == nil {
		return Record{}, api.Errorf(api.Invalid, "the cluster has no users yet; add an administrator with `peer user add NAME --key FILE`")
	}
	if err := users.check(c); err != nil {
		return Record{}, err
	}
	return l.issue(key, clock, c)
}

// check refuses a change that would have no effect, or would give one key to two users.
func (u *Users) check(c UserChange) error {
	old, exists := u.ByName(c.Name)
	switch {
	case c.Create && exists:
		return api.Errorf(api.AlreadyExists, "user %s exists already; choose another name, or run `peer user remove %[1]s` first", c.Name)
	case !c.Create && !exists:
		return api.Errorf(api.NotFound, "there is no user %q; list them with `peer user ls`", c.Name)
	case len(old.Keys)+len(c.AddKeys) > maxUserKeys || len(old.Roles)+len(c.AddRoles) > maxRoles:
		return api.Errorf(api.Invalid, "a user can have at most %d keys and %d roles", maxUserKeys, maxRoles)
	}

	for _, key := range c.AddKeys {
		if holder, taken := u.ByKey(key); taken && holder.Name != c.Name {
			return api.Errorf(api.AlreadyExists, "user %s has this key already; each key belongs to one user", holder.Name)
		}
	}
	if c.Create {
		return CheckUserName(c.Name)
	}
	return nil
}

func (UserChange) kind() Kind { return KindUser }

func (b UserChange) encode(e *encoder) {
	e.text(b.Name)
	e.text(b.By)
	e.flag(b.Create)
	e.uint(b.ExpiresUnixMillis)
	e.flag(b.Remove)
	e.keys(b.AddKeys)
	e.keys(b.DropKeys)
	e.roles(b.AddRoles)
	e.roles(b.DropRoles)
}

func (d *decoder) userChange() UserChange {
	b := UserChange{
		Name: d.text(maxUserName), By: d.text(maxNote), Create: d.flag(), ExpiresUnixMillis: d.uint(maxMillis), Remove: d.flag(),
		AddKeys: d.keys(), DropKeys: d.keys(), AddRoles: d.roles(), DropRoles: d.roles(),
	}
	if b.Create && b.Remove {
		d.fail("it both creates and removes a user")
	}
	return b
}

func (e *encoder) keys(list []string) {
	e.uint(uint64(len(list)))
	for _, key := range list {
		e.text(key)
	}
}

func (d *decoder) keys() (list []string) {
	for range d.count(maxUserKeys) {
		list = append(list, d.text(maxKeyText))
	}
	return list
}

func (e *encoder) roles(list []Role) {
	e.uint(uint64(len(list)))
	for _, r := range list {
		e.text(r.Name)
		e.text(r.Namespace)
	}
}

func (d *decoder) roles() (list []Role) {
	for range d.count(maxRoles) {
		list = append(list, Role{Name: d.text(maxName), Namespace: d.text(maxName)})
	}
	return list
}
