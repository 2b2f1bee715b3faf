package auth

import (
	"cmp"
	"context"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
)

// authorLimit is the maximum length of an author's name, in bytes.
const authorLimit = 64

// PersonAuthor is the prefix of authors that are people.
const PersonAuthor = "user:"

// Authors names the authors of the changes that callers make on this machine.
type Authors struct {
	Trust func() *identity.Snapshot // nil if the peer accepts no users
	Self  func() crdt.MachineID
}

// Of returns the author of a caller's changes. claimed is the name in the request, which counts only while there are no users.
func (a Authors) Of(ctx context.Context, claimed string) (string, *api.Error) {
	if caller := CallerOf(ctx); caller.Kind == User && ctx.Value(declaringKey{}) == nil {
		return PersonAuthor + caller.User.Name, nil
	}

	who, fault := author(claimed)
	if a.Trust == nil || fault != nil || strings.HasPrefix(who, api.ProgramAuthor) {
		return who, fault
	}
	if trust := a.Trust(); trust.Users() != nil {
		return PersonAuthor + RootOn(trust, a.Self()), nil
	}
	return who, nil
}

// Behind returns the caller behind the author of a change, with its current roles. A pod and a removed user have none. users may be nil.
func Behind(author string, users *identity.Users) Caller {
	user := identity.User{Name: strings.TrimPrefix(author, PersonAuthor)}
	if users != nil {
		if known, ok := users.ByName(user.Name); ok {
			return Caller{Kind: User, User: known, Users: users}
		}
	}
	if !IsPod(user) && (users == nil || strings.HasPrefix(user.Name, rootPrefix)) {
		return Caller{}
	}
	return Caller{Kind: User, User: user, Users: users}
}

const rootPrefix = "root@"

// RootOn returns the name under which root on a machine acts in a cluster with users.
func RootOn(trust *identity.Snapshot, id crdt.MachineID) string {
	m, _ := trust.ByID(id)
	return rootPrefix + m.Name
}

// author returns the author for a person's name on the local socket. The default name is root.
func author(name string) (string, *api.Error) {
	name = cmp.Or(name, "root")
	if len(name) > authorLimit || strings.ContainsFunc(name, foreignToAuthor) {
		return "", api.Errorf(api.SpecInvalid, "author %q: use letters, digits, dots, dashes, underscores and @, at most %d", name, authorLimit)
	}
	return PersonAuthor + name, nil
}

// foreignToAuthor reports whether a rune isn't allowed in an author's name.
func foreignToAuthor(r rune) bool {
	switch {
	case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
		return false
	}
	return !strings.ContainsRune("._@-", r)
}

// declaringKey marks the context in which the server writes the Steps of a loop that runs in a pod.
type declaringKey struct{}

// Declaration returns the context and the message for writing the Steps of a loop.
//
// The pods of one loop declare the same Steps on all machines at once, and the cluster drops such duplicates only if the loop is
// the author of all. So the message names the pod, and the author doesn't.
func Declaration(ctx context.Context, loop string) (context.Context, string) {
	message := "declared by loop " + loop
	if user := CallerOf(ctx).User; IsPod(user) {
		return context.WithValue(ctx, declaringKey{}, true), message + " in " + user.Name
	}
	return ctx, message
}
