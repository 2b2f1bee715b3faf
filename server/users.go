package server

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/login"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// maxTokenLife bounds how long a user's token is valid.
const maxTokenLife = 2 * 366 * 24 * time.Hour

// Users lists the users and tokens.
func (s *Server) Users(ctx context.Context, _ *apiv1.UsersRequest) (*apiv1.UsersResponse, error) {
	out := &apiv1.UsersResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		users := c.Trust().Users()
		out.View, out.Enabled = sources.View(c), users != nil
		if users == nil {
			return nil
		}
		for _, user := range users.List() {
			out.Users = append(out.Users, userTo(ctx, user))
		}
		return nil
	})
}

func userTo(ctx context.Context, user identity.User) *apiv1.UserInfo {
	out := &apiv1.UserInfo{
		Name: user.Name, Token: user.IsToken(), ExpiresMs: wire.Millis(user.Expires), Creator: user.Creator, CreatedMs: wire.Millis(user.Created),
		Self: access.CallerOf(ctx).User.Name == user.Name,
	}
	for _, key := range user.Keys {
		if fingerprint := login.Fingerprint(key); fingerprint != "" {
			out.Keys = append(out.Keys, fingerprint)
		}
	}
	for _, role := range user.Roles {
		out.Roles = append(out.Roles, &apiv1.UserRole{Role: role.Name, Namespace: role.Namespace})
	}
	return out
}

// ChangeUser creates, changes or removes a user or a token.
func (s *Server) ChangeUser(ctx context.Context, req *apiv1.ChangeUserRequest) (*apiv1.ChangeUserResponse, error) {
	if s.cfg.Trust == nil || s.cfg.Entrances == nil {
		return nil, wire.Error(api.Errorf(api.Invalid, "this peer accepts no users"))
	}
	by, fault := s.callers.authorOf(ctx, "")
	if fault != nil {
		return nil, wire.Error(fault)
	}

	err := s.cfg.Driver.Manage(ctx, func(log *identity.Log, now time.Time) error {
		var old identity.User
		if users := log.Snapshot().Users(); users != nil {
			old, _ = users.ByName(req.GetName())
		}

		change, err := changeOf(req, old, now)
		if err != nil {
			return err
		}
		caller := access.CallerOf(ctx)
		if fault := caller.MayChange(old, change); fault != nil && (old.Name != "" || change.Create) {
			return fault
		}
		if end := caller.User.Expires; !end.IsZero() && change.ExpiresUnixMillis > uint64(end.UnixMilli()) {
			return api.Errorf(api.Invalid, "a token can't create one that outlasts it; choose a shorter --ttl")
		}
		if changesNothing(old, change) {
			return nil
		}

		change.By = strings.TrimPrefix(by, personAuthor)
		_, err = log.ChangeUser(s.cfg.Key, identity.ClockAt(now), change)
		return err
	})
	if err != nil {
		return nil, wire.Error(err)
	}
	s.trail.after(ctx, userRecord(req))
	return s.changedUser(ctx, req.GetName())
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
		err = cmp.Or(err, access.CheckRole(role))
	}
	if err != nil {
		return c, err
	}
	if c.AddKeys, err = keysOf(req.GetAddKeys()); err != nil {
		return c, err
	}

	edits := len(c.AddKeys) + len(req.GetDropKeys()) + len(c.AddRoles) + len(c.DropRoles)
	switch {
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
	for _, given := range keys {
		fingerprint := cmp.Or(login.Fingerprint(given), given)
		i := slices.IndexFunc(old.Keys, func(key string) bool { return login.Fingerprint(key) == fingerprint })
		if i < 0 {
			return c, api.Errorf(api.NotFound, "%s has no such key; list the keys with `peer user ls -o wide`", c.Name)
		}
		c.DropKeys = append(c.DropKeys, old.Keys[i])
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
	if role.Namespace == "" {
		return "the whole cluster"
	}
	return "namespace " + role.Namespace
}

// changedUser returns the answer to a change of a user.
func (s *Server) changedUser(ctx context.Context, name string) (*apiv1.ChangeUserResponse, error) {
	addresses, err := s.cfg.Entrances(ctx)
	if err != nil {
		return nil, wire.Error(err)
	}

	out := &apiv1.ChangeUserResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		for _, m := range c.Members() {
			if !m.Alive {
				out.Warnings = append(out.Warnings, fmt.Sprintf("machine %s is silent; it learns of this change when it is back", m.Name))
			}
		}

		users := c.Trust().Users()
		if !access.HasAdmin(users, time.Now()) {
			out.Warnings = append(out.Warnings, "no admin of the cluster is left; only root on a manager can add one, with `peer user add`")
		}
		if user, exists := users.ByName(name); exists {
			out.User, out.Invitation = userTo(ctx, user), login.Invitation(c.Trust().Cluster(), user.Record, addresses).String()
			return nil
		}
		for _, user := range users.List() {
			if user.Creator == name && user.IsToken() {
				out.Warnings = append(out.Warnings, fmt.Sprintf("%s created the token %s, which stays valid; `peer user remove %[2]s` ends it",
					name, user.Name))
			}
		}
		return nil
	})
}

// Can tells whether a user has a right on an object.
func (s *Server) Can(ctx context.Context, req *apiv1.CanRequest) (*apiv1.CanResponse, error) {
	key := api.Key{Kind: req.GetObjectKind(), Namespace: req.GetObjectNamespace(), Name: req.GetObjectName()}
	right, fault := access.ParseRight(req.GetRight())
	if fault != nil {
		return nil, wire.Error(fault)
	}

	out := &apiv1.CanResponse{}
	return out, s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		if req.GetUser() == "" { // the caller asks about its own role
			refusal := access.CallerOf(ctx).May(access.NeedFor(right, key))
			out.Allowed = refusal == nil
			if refusal != nil {
				out.Reason = refusal.Message
			}
			return nil
		}

		asked := access.Caller{Kind: access.User, Users: c.Trust().Users()}
		if asked.Users != nil {
			asked.User, _ = asked.Users.ByName(req.GetUser())
		}
		if asked.User.Name == "" {
			return api.Errorf(api.NotFound, "there is no user %q; list them with `peer user ls`", req.GetUser())
		}

		need := access.NeedFor(right, key)
		refusal := asked.May(need)
		if refusal == nil && right != access.Read && key.Name != "" {
			if fault := access.CallerOf(ctx).May(access.NeedFor(access.Read, key)); fault != nil {
				return fault // the answer would depend on the object's spec
			}
			refusal = s.callers.mayReach(asked, c, key)
		}

		switch role, _ := need.Holder(asked.User); {
		case !asked.User.Expires.IsZero() && time.Now().After(asked.User.Expires):
			out.Reason = fmt.Sprintf("the token %s has expired", asked.User.Name)
		case refusal != nil:
			out.Reason = refusal.Message
		default:
			out.Allowed, out.Reason = true, fmt.Sprintf("%s has the role %s in %s", asked.User.Name, role.Name, placeOf(role))
		}
		return nil
	})
}
