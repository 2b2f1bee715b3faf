package users

import (
	"cmp"
	"crypto/ed25519"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer/identity"
)

// maxTokenLife bounds how long a user's token is valid.
const maxTokenLife = 2 * 366 * 24 * time.Hour

// Change validates a request, and checks that the caller may make it. It signs the change with this machine's key, in the name of the
// author by, and adds it to the log. It returns the names of the tokens that have ended or were taken over.
func Change(
	log *identity.Log, key ed25519.PrivateKey, caller auth.Caller, by string, req *apiv1.ChangeUserRequest, now time.Time,
) (tokens []string, _ error) {
	var old identity.User
	users := log.Snapshot().Users()
	if users != nil {
		old, _ = users.ByName(req.GetName())
	}

	change, err := changeOf(req, old, now)
	if err != nil {
		return nil, err
	}
	if fault := caller.MayChange(old, change); fault != nil && (old.Name != "" || change.Create) {
		return nil, fault
	}
	if end := caller.User.Expires; !end.IsZero() && change.ExpiresUnixMillis > uint64(end.UnixMilli()) {
		return nil, api.Errorf(api.Invalid, "a token can't create one that outlasts it; choose a shorter --ttl")
	}
	if changesNothing(old, change) {
		return nil, nil
	}

	change.By = strings.TrimPrefix(by, auth.PersonAuthor)
	var ofTokens []identity.UserChange
	if (change.Remove || len(change.DropRoles) > 0) && old.Name != "" {
		if ofTokens, err = settleTokens(users, caller, change, req.GetKeepTokens()); err != nil {
			return nil, err
		}
	}

	for _, c := range ofTokens { // first, so that the command can be repeated after a failure
		if _, err := log.ChangeUser(key, identity.ClockAt(now), c); err != nil {
			return nil, err
		}
		tokens = append(tokens, c.Name)
	}
	_, err = log.ChangeUser(key, identity.ClockAt(now), change)
	return tokens, err
}

// changesNothing reports whether a change only adds keys and roles that the user has.
func changesNothing(old identity.User, c identity.UserChange) bool {
	return old.Name != "" && !c.Create && !c.Remove && len(c.DropKeys)+len(c.DropRoles) == 0 &&
		!slices.ContainsFunc(c.AddKeys, func(key string) bool { return !slices.Contains(old.Keys, key) }) &&
		!slices.ContainsFunc(c.AddRoles, func(role identity.Role) bool { return !slices.Contains(old.Roles, role) })
}

// changeOf validates a request. old is the user of that name, or the zero value.
func changeOf(req *apiv1.ChangeUserRequest, old identity.User, now time.Time) (c identity.UserChange, err error) {
	c = identity.UserChange{
		Name: req.GetName(), Create: req.GetCreate(), Remove: req.GetRemove(),
		AddRoles: rolesOf(req.GetAddRoles()), DropRoles: rolesOf(req.GetDropRoles()),
	}
	for _, role := range slices.Concat(c.AddRoles, c.DropRoles) {
		err = cmp.Or(err, auth.CheckRole(role))
	}
	if err != nil {
		return c, err
	}
	if c.AddKeys, err = keysOf(req.GetAddKeys()); err != nil {
		return c, err
	}

	edits := len(c.AddKeys) + len(req.GetDropKeys()) + len(c.AddRoles) + len(c.DropRoles)
	switch {
	case req.GetKeepTokens() && !c.Remove && len(c.DropRoles) == 0:
		return c, api.Errorf(api.Invalid, "--keep-tokens is for removing a user or a role; the removal of a key ends no token")
	case req.GetConfirm() && (edits > 0 || c.Create || c.Remove):
		return c, api.Errorf(api.Invalid, "a request that confirms a user can't change it too")
	case req.GetConfirm():
		c.AddKeys = old.Waiting
		return c, nil
	case c.Remove == (edits > 0) || (c.Create && c.Remove):
		return c, api.Errorf(api.Invalid, "a request either removes a user, or names keys or roles")
	case len(req.GetTokenKey()) > 0:
		return tokenOf(req, c, now)
	case c.Create && len(c.AddKeys) == 0:
		return c, api.Errorf(api.Invalid, "a new user needs a public SSH key; name its file with --key")
	case !c.Create && !c.Remove && old.IsToken():
		return c, api.Errorf(api.Invalid, "%s is a token, which can't be changed; remove it, and create another", c.Name)
	case old.Name == "":
		return c, nil
	}
	return withDrops(c, req.GetDropKeys(), old)
}

func rolesOf(list []*apiv1.UserRole) (roles []identity.Role) {
	seen := map[identity.Role]bool{}
	for _, r := range list {
		role := identity.Role{Name: r.GetRole(), Namespace: r.GetNamespace()}
		if !seen[role] {
			seen[role], roles = true, append(roles, role)
		}
	}
	return roles
}

func keysOf(lines []string) (keys []string, err error) {
	for _, line := range lines {
		key, err := login.ParseKey(line)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// tokenOf completes the change that creates a token.
func tokenOf(req *apiv1.ChangeUserRequest, c identity.UserChange, now time.Time) (identity.UserChange, error) {
	switch ms := req.GetTtlMs(); {
	case !c.Create || len(c.AddKeys) > 0 || len(req.GetTokenKey()) != ed25519.PublicKeySize:
		return c, api.Errorf(api.Invalid, "a token is created with one Ed25519 key, and no SSH key")
	case ms <= 0 || ms > maxTokenLife.Milliseconds():
		return c, api.Errorf(api.Invalid, "a token must end, after two years at the latest; set --ttl")
	}

	c.AddKeys, c.ExpiresUnixMillis = []string{identity.TokenKey(req.GetTokenKey())}, uint64(now.UnixMilli()+req.GetTtlMs())
	return c, nil
}

// withDrops adds the keys to drop. It refuses a key or a role that the user lacks, since the caller would think that it is revoked.
func withDrops(c identity.UserChange, keys []string, old identity.User) (identity.UserChange, error) {
	held := slices.Concat(old.Keys, old.Waiting)
	for _, given := range keys {
		fingerprint := cmp.Or(login.Fingerprint(given), given)
		i := slices.IndexFunc(held, func(key string) bool { return login.Fingerprint(key) == fingerprint })
		if i < 0 {
			return c, api.Errorf(api.NotFound, "%s has no such key; list the keys with `peer user ls -o wide`", c.Name)
		}
		c.DropKeys = append(c.DropKeys, held[i])
	}

	for _, role := range c.DropRoles {
		if !slices.Contains(old.Roles, role) {
			return c, api.Errorf(api.NotFound, "%s does not have the role %s in %s; list the roles with `peer user ls`",
				c.Name, role.Name, placeOf(role))
		}
	}
	return c, nil
}

func placeOf(role identity.Role) string {
	switch {
	case role.Namespace == "":
		return "the whole cluster"
	case auth.IsPattern(role.Namespace):
		return "the namespaces " + role.Namespace
	}
	return "namespace " + role.Namespace
}
