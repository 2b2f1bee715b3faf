package users

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/auth"
	"starling.dev/starling/peer/identity"
)

// settleTokens returns the changes that end the tokens which a user may no longer have after a change, each before its creator. With
// keep, it returns those by which the caller takes them over.
func settleTokens(users *identity.Users, caller auth.Caller, change identity.UserChange, keep bool) ([]identity.UserChange, error) {
	tokens := forfeitedTokens(users, change)
	if keep {
		return takeOverTokens(tokens, caller, change)
	}

	var changes []identity.UserChange
	for _, token := range slices.Backward(tokens) {
		changes = append(changes, identity.UserChange{Name: token.Name, By: change.By, Remove: true})
	}
	return changes, nil
}

// forfeitedTokens returns the tokens that a user could not create after a change, and the tokens of those, each after its creator.
func forfeitedTokens(users *identity.Users, change identity.UserChange) (tokens []identity.User) {
	if change.Remove {
		return users.TokensOf(change.Name)
	}

	old, _ := users.ByName(change.Name)
	rest := auth.Caller{Kind: auth.User, User: old, Users: users}
	rest.User.Roles = change.AddRoles
	for _, role := range old.Roles {
		if !slices.Contains(change.DropRoles, role) {
			rest.User.Roles = append(slices.Clip(rest.User.Roles), role)
		}
	}

	exceeds := func(role identity.Role) bool {
		return rest.May(auth.Need{Right: auth.Grant, Namespace: role.Namespace}) != nil
	}
	for _, token := range users.TokensOf(change.Name) {
		if token.Creator == change.Name && slices.ContainsFunc(token.Roles, exceeds) {
			tokens = append(tokens, token)
			tokens = append(tokens, users.TokensOf(token.Name)...)
		}
	}
	return tokens
}

// takeOverTokens refuses a token that the caller could not have created. The tokens that these have created stay with them.
func takeOverTokens(tokens []identity.User, caller auth.Caller, removal identity.UserChange) (changes []identity.UserChange, _ error) {
	isCaller := func(token identity.User) bool { return token.Name == removal.By }
	if removal.By == removal.Name || slices.ContainsFunc(tokens, isCaller) {
		return nil, api.Errorf(api.Invalid, "%s loses its rights with this change, and so can't take over tokens; ask another admin", removal.By)
	}

	for _, token := range tokens {
		if token.Creator != removal.Name {
			continue
		}

		creation := identity.UserChange{Create: true, AddKeys: slices.Concat(token.Keys, token.Waiting), AddRoles: token.Roles}
		if fault := caller.MayChange(identity.User{}, creation); fault != nil {
			return nil, fault
		}
		if end := caller.User.Expires; !end.IsZero() && token.Expires.After(end) {
			return nil, api.Errorf(api.Invalid, "a token can't take over %s, which outlasts it; log in as a person", token.Name)
		}
		changes = append(changes, identity.TakeOver(token, removal.By))
	}
	return changes, nil
}
