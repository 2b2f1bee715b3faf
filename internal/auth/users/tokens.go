package users

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/identity"
	"starling.dev/starling/internal/auth/access"
)

// settleTokens returns the changes that end the tokens of a removed user, each before its creator. With keep, it returns those by which
// the caller takes them over.
func settleTokens(users *identity.Users, caller access.Caller, removal identity.UserChange, keep bool) ([]identity.UserChange, error) {
	if keep {
		return takeOverTokens(users, caller, removal)
	}

	var changes []identity.UserChange
	for _, token := range slices.Backward(users.TokensOf(removal.Name)) {
		changes = append(changes, identity.UserChange{Name: token.Name, By: removal.By, Remove: true})
	}
	return changes, nil
}

// takeOverTokens refuses a token that the caller could not have created. The tokens that these have created stay with them.
func takeOverTokens(users *identity.Users, caller access.Caller, removal identity.UserChange) (changes []identity.UserChange, _ error) {
	tokens := users.TokensOf(removal.Name)
	isCaller := func(token identity.User) bool { return token.Name == removal.By }
	if removal.By == removal.Name || slices.ContainsFunc(tokens, isCaller) {
		return nil, api.Errorf(api.Invalid, "%s ends with this removal, and so can't take over tokens; ask another admin", removal.By)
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
