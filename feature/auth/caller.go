package auth

import (
	"context"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// Caller is the one who makes a call. Only users are limited by roles. The zero value is the peer itself.
type Caller struct {
	Kind Callers
	// User is the caller, and Users are all users at the time of the call. Both are set only for the kind User.
	// Users is nil if a pod calls in a cluster without users.
	User  identity.User
	Users *identity.Users
	// Machine is the caller. It is set only for the kinds Manager and Member.
	Machine crdt.MachineID
	// From is the caller's network address, the name of a calling machine, or empty.
	From string
}

type callerKey struct{}

// CallerOf returns the caller that the gate has admitted.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

// MachineCaller returns a machine as a caller, with the rank that it has in a snapshot. It refuses one that is not in the cluster.
func MachineCaller(trust *identity.Snapshot, id crdt.MachineID) (Caller, error) {
	m, known := trust.ByID(id)
	switch {
	case !known || m.Removed:
		return Caller{From: id.String()}, api.Errorf(api.Unauthorized, "machine %s does not belong to the cluster", id)
	case m.Member:
		return Caller{Kind: Member, Machine: id, From: m.Name}, nil
	}
	return Caller{Kind: Manager, Machine: id, From: m.Name}, nil
}

// IsMachine reports whether the caller is another machine, of either rank.
func (c Caller) IsMachine() bool { return c.Kind&Machines != 0 }

// Has reports whether the caller meets a need.
func (c Caller) Has(n Need) bool {
	_, holds := n.Holder(c.User)
	return holds || c.Kind != User
}

// May returns an error with the code Forbidden for the first need that the caller does not meet.
func (c Caller) May(needs ...Need) *api.Error {
	for _, n := range needs {
		if !c.Has(n) {
			return n.Refusal(c.User, c.Users)
		}
	}
	return nil
}

// delegatedRecords bounds the records about users. Beyond it, only the cluster's admins may grant anything. The log never shrinks,
// and each connection of a user verifies all of it.
const delegatedRecords = 2000

// MayChange returns an error unless the caller may make a change of a user. old is that user, if there is one.
//
// The admin of a namespace grants and revokes roles in it, and creates and removes tokens for it. The admin of a pattern does so for
// the names and patterns within it. Only the cluster's admins decide about people and their keys, since a key can act with all the
// roles of its user.
func (c Caller) MayChange(old identity.User, change identity.UserChange) *api.Error {
	roles := slices.Concat(change.AddRoles, change.DropRoles)
	if change.Remove {
		roles = old.Roles
	}

	newToken := change.Create && identity.User{Keys: change.AddKeys}.IsToken()
	ofToken := newToken || (change.Remove && old.IsToken())
	ofPerson := change.Create || change.Remove || len(change.AddKeys)+len(change.DropKeys) > 0
	if len(roles) == 0 || (ofPerson && !ofToken) {
		return c.May(Need{Right: Manage})
	}

	if c.Kind == User && c.Users != nil && c.Users.Records >= delegatedRecords && len(change.AddRoles) > 0 {
		return c.May(Need{Right: Manage, Because: fmt.Sprintf("the users have been changed %d times", c.Users.Records)})
	}

	for _, role := range roles {
		if err := c.May(Need{Right: Grant, Namespace: role.Namespace}); err != nil {
			return err
		}
	}
	return nil
}

// HasAdmin reports whether some user or token can still manage the users.
func HasAdmin(users *identity.Users, now time.Time) bool {
	return slices.ContainsFunc(users.List(), func(u identity.User) bool {
		_, manages := Need{Right: Manage}.Holder(u)
		return manages && len(u.Keys) > 0 && (u.Expires.IsZero() || u.Expires.After(now))
	})
}
