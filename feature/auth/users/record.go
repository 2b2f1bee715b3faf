package users

import (
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/auth/login"
	"starling.dev/starling/peer/audit"
)

// Record returns the record of a change of a user. tokens are those that [Change] has returned.
func Record(req *apiv1.ChangeUserRequest, tokens ...string) audit.Record {
	action := "user change"
	switch {
	case len(req.GetTokenKey()) > 0:
		action = "user token"
	case req.GetCreate():
		action = "user add"
	case req.GetRemove():
		action = "user remove"
	case req.GetConfirm():
		action = "user confirm"
	}

	var parts []string
	for _, role := range req.GetAddRoles() {
		parts = append(parts, "grants "+roleText(role))
	}
	for _, role := range req.GetDropRoles() {
		parts = append(parts, "revokes "+roleText(role))
	}
	for _, line := range req.GetAddKeys() {
		key, _ := login.ParseKey(line) // the change has succeeded, so the key is valid
		parts = append(parts, "adds key "+login.Fingerprint(key))
	}
	if len(req.GetDropKeys()) > 0 {
		parts = append(parts, "removes keys")
	}
	verb := "ends token "
	if req.GetKeepTokens() {
		verb = "takes over token "
	}
	for _, name := range tokens {
		parts = append(parts, verb+name)
	}
	return audit.Of(action, api.Key{Kind: "User", Name: req.GetName()}, strings.Join(parts, ", "))
}

func roleText(role *apiv1.UserRole) string {
	if role.GetNamespace() == "" {
		return role.GetRole()
	}
	return role.GetRole() + " in " + role.GetNamespace()
}
