package auth

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer/identity"
)

// podPrefix begins the name under which a pod acts. No user has a slash in the name.
const podPrefix = "pod/"

// PodUser returns the user as which a pod acts with a value of [pod.FieldAccess]. An unknown value gives no role.
func PodUser(key api.Key, value string) identity.User {
	user := identity.User{Name: podPrefix + key.Namespace + "/" + key.Name}
	switch value {
	case pod.AccessViewer:
		user.Roles = []identity.Role{{Name: viewer, Namespace: key.Namespace}}
	case pod.AccessOperator:
		user.Roles = []identity.Role{{Name: operator, Namespace: key.Namespace}}
	case pod.AccessClusterViewer:
		user.Roles = []identity.Role{{Name: viewer}}
	case pod.AccessClusterAdmin:
		user.Roles = []identity.Role{{Name: admin}}
	}
	return user
}

// IsPod reports whether a user stands for a pod.
func IsPod(user identity.User) bool { return strings.HasPrefix(user.Name, podPrefix) }

// podRemedy names the weakest access with which a pod would meet a need.
func (n Need) podRemedy(user identity.User) string {
	namespace, _, _ := strings.Cut(strings.TrimPrefix(user.Name, podPrefix), "/")
	enough := pod.AccessClusterAdmin
	for _, value := range []string{pod.AccessViewer, pod.AccessOperator, pod.AccessClusterViewer} {
		if _, holds := n.Holder(PodUser(api.Key{Namespace: namespace}, value)); holds {
			enough = value
			break
		}
	}
	return fmt.Sprintf("That takes `access: %s` in its spec", enough)
}
