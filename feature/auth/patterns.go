package auth

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

// wildcard ends a pattern of namespaces, such as shop-*.
const wildcard = "*"

// prefixOf returns the part of a pattern before its wildcard. It reports false for anything but a valid pattern.
//
// A pattern is no longer than a name, since no peer can decode a longer one from the log.
func prefixOf(pattern string) (string, bool) {
	prefix, found := strings.CutSuffix(pattern, wildcard)
	return prefix, found && prefix != "" && api.CheckName(prefix+"x") == nil
}

// IsPattern reports whether the namespace of a role is a valid pattern.
func IsPattern(namespace string) bool {
	_, valid := prefixOf(namespace)
	return valid
}

// isWithin reports whether the place of a need lies within that of a role.
func (n Need) isWithin(role identity.Role) bool {
	prefix, isPattern := prefixOf(role.Namespace)
	switch {
	case role.Namespace == "" || n.Namespace == AnyNamespace:
		return true
	case !isPattern:
		return role.Namespace == n.Namespace
	case n.Namespace == api.DefaultNamespace: // it holds the cluster's settings, and its alerts show all namespaces
		return false
	case n.Right == Grant && IsPattern(n.Namespace): // a pattern with a longer prefix covers only a part
		return strings.HasPrefix(n.Namespace, prefix)
	}
	return strings.HasPrefix(n.Namespace, prefix) && api.CheckName(n.Namespace) == nil
}
