package auth

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/peer/identity"
)

// Right is something that a role permits.
type Right string

// The rights.
const (
	Read   Right = "read"
	Change Right = "change"
	Enter  Right = "enter"
	Reveal Right = "reveal"
	Grant  Right = "grant"
	Audit  Right = "audit"
	Erase  Right = "erase"
	// Privileged covers everything that equals root on a machine. Like Manage, it exists only for the whole cluster.
	Privileged Right = "privileged"
	Manage     Right = "manage"
)

// The roles, from the weakest to the strongest.
const (
	viewer     = "viewer"
	operator   = "operator"
	privileged = "privileged"
	admin      = identity.AdminRole
)

// rights has each right's wording in a refusal, and the roles that include it, the weakest first.
var rights = map[Right]struct {
	permits string
	roles   []string
}{
	Read:       {"read objects and logs", []string{viewer, operator, admin}},
	Change:     {"change objects", []string{operator, admin}},
	Enter:      {"enter containers", []string{operator, admin}},
	Reveal:     {"reveal secrets", []string{operator, admin}},
	Grant:      {"grant roles", []string{admin}},
	Audit:      {"read the audit trail", []string{admin}},
	Erase:      {"erase data at once", []string{admin}},
	Privileged: {"act on machines or across namespaces, which equals root", []string{privileged, admin}},
	Manage:     {"manage machines and users", []string{admin}},
}

// ParseRight returns the right with a name.
func ParseRight(name string) (Right, *api.Error) {
	if _, known := rights[Right(name)]; !known {
		return "", api.Errorf(api.Invalid, "there is no right %q; the rights are %v", name, slices.Sorted(maps.Keys(rights)))
	}
	return Right(name), nil
}

// CheckRole returns an error unless a user can have the role.
func CheckRole(r identity.Role) error {
	switch {
	case !slices.Contains([]string{viewer, operator, privileged, admin}, r.Name):
		return api.Errorf(api.Invalid, "there is no role %q; the roles are viewer, operator, admin and privileged", r.Name)
	case r.Namespace == "":
		return nil
	case r.Name == privileged:
		return api.Errorf(api.Invalid, "the role privileged equals root on the machines, so no namespace can limit it; leave out --namespace")
	case IsPattern(r.Namespace):
		return nil
	case strings.Contains(r.Namespace, wildcard):
		return api.Errorf(api.Invalid, "namespace: %q is not a pattern: write the first 1 to 62 characters of a name and then one *, "+
			"as in 'shop-*'; for the whole cluster, leave out --namespace", r.Namespace)
	}

	if err := api.CheckName(r.Namespace); err != nil {
		return api.Errorf(api.Invalid, "namespace: %w", err)
	}
	return nil
}

// AnyNamespace in a [Need] means that one namespace is enough.
const AnyNamespace = "*"

// Need is a right in a place.
type Need struct {
	Right Right
	// Namespace is a name, AnyNamespace, or empty for the whole cluster. For the right Grant, it may also be a pattern.
	Namespace string
	// Because says why the right is needed, if that is not obvious.
	Because string
}

// NeedFor returns the need of a user who uses a right on an object.
func NeedFor(right Right, key api.Key) Need {
	switch {
	case right == Privileged || right == Manage || key.Namespace == AnyNamespace:
	case key.Namespace != "":
		return Need{Right: right, Namespace: key.Namespace}
	case right == Change && namespace.Of(key) != "":
		return Need{Right: Privileged, Because: "the limits of a namespace belong to the whole cluster"}
	case namespace.Of(key) == AnyNamespace: // like a key in that namespace, it takes the whole cluster
	case (right == Read || right == Audit) && namespace.Of(key) != "":
		return Need{Right: right, Namespace: key.Name}
	case right == Read: // every user sees the objects outside of namespaces, and lists are filtered
		return Need{Right: Read, Namespace: AnyNamespace}
	case right == Change && kinds.Catalog().Table(key.Kind).IsMachine:
		return Need{Right: Manage}
	case right == Change && key.Name != "":
		return Need{Right: Privileged, Because: key.String() + " belongs to the whole cluster"}
	}
	return Need{Right: right}
}

// Holder returns the role by which a user meets a need.
func (n Need) Holder(user identity.User) (identity.Role, bool) {
	for _, role := range user.Roles {
		if n.isWithin(role) && slices.Contains(rights[n.Right].roles, role.Name) {
			return role, true
		}
	}
	return identity.Role{}, false
}

// Refusal returns the error for a user who lacks a need. It names the missing role, and the people who can grant it.
func (n Need) Refusal(user identity.User, all *identity.Users) *api.Error {
	role, place, flag := rights[n.Right].roles[0], " in namespace "+n.Namespace, " --namespace "+n.Namespace
	switch {
	case n.Right == Privileged || n.Right == Manage:
		place, flag = "", ""
	case n.Namespace == "":
		place, flag = " in the whole cluster", ""
	case n.Namespace == AnyNamespace:
		place, flag = " in any namespace", " --namespace NAME"
	case IsPattern(n.Namespace) && n.Right == Grant:
		place, flag = " in the namespaces "+n.Namespace, " --namespace '"+n.Namespace+"'"
	case strings.Contains(n.Namespace, wildcard):
		return api.Errorf(api.Forbidden, "%q is not a namespace, and only a role takes a pattern; name one namespace", n.Namespace)
	}

	text := fmt.Sprintf("%s may not %s%s", user.Name, rights[n.Right].permits, place)
	if n.Because != "" {
		text = n.Because + "; " + text
	}
	if own := namespacesWith(n.Right, user); n.Namespace != "" && len(own) > 0 {
		text += ", only in " + strings.Join(own, ", ")
		if n.Namespace == api.DefaultNamespace { // the command may have named none
			example := own[0]
			if IsPattern(example) {
				example = "NAMESPACE"
			}
			text += " (name one with -n " + example + ", or as in " + example + "/NAME; a spec takes namespace:)"
		}
	}

	if IsPod(user) {
		return api.Errorf(api.Forbidden, "%s. %s", text, n.podRemedy(user))
	}

	remedy := fmt.Sprintf("can grant the missing role: peer user grant %s %s%s", user.Name, role, flag)
	if user.IsToken() {
		remedy = fmt.Sprintf("can create a token with the missing role: peer user token NAME --role %s%s", role, flag)
	}
	if n.Right == Grant && n.Namespace == AnyNamespace {
		remedy += ". To add or remove people and their keys, the role is needed without --namespace"
	}
	return api.Errorf(api.Forbidden, "%s. %s %s", text, n.granters(all), remedy)
}

// namespacesWith returns the namespaces and patterns in which a user has a right.
func namespacesWith(right Right, user identity.User) (list []string) {
	for _, role := range user.Roles {
		if slices.Contains(rights[right].roles, role.Name) {
			list = append(list, role.Namespace)
		}
	}
	return slices.Compact(list)
}

// granters names some of the people who can grant a need.
func (n Need) granters(all *identity.Users) string {
	const most = 4
	var names []string
	for _, user := range all.List() {
		if _, can := (Need{Right: Grant, Namespace: n.Namespace}).Holder(user); can && !user.IsToken() && len(names) < most {
			names = append(names, user.Name)
		}
	}
	if len(names) == 0 {
		return "Root on a manager"
	}
	return "An admin (" + strings.Join(names, ", ") + ")"
}
