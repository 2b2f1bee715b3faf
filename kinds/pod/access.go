package pod

import (
	"path"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
)

// FieldAccess is the role with which the containers of a pod call the API.
const FieldAccess = "spec.access"

// The values of [FieldAccess]. The first two are limited to the pod's namespace.
const (
	AccessViewer        = "viewer"
	AccessOperator      = "operator"
	AccessClusterViewer = "cluster-viewer"
	AccessClusterAdmin  = "cluster-admin"
)

var accessFields = []api.Field{
	{Path: FieldAccess, Type: api.TypeString,
		Enum: []string{AccessViewer, AccessOperator, AccessClusterViewer, AccessClusterAdmin},
		Doc: "Gives the containers a socket at " + host.APIDir + "/peer.sock, through which they call the cluster with this role. viewer " +
			"and operator are limited to the pod's namespace. Without it, they have no access. A change restarts the containers, " +
			"and a lower role applies at once, also to old pods. Pods with operator or cluster-admin run only on managers. A pod " +
			"can have 256 connections, and appears in the history as user:pod/NAMESPACE/NAME."},
}

// CommonAccess returns the strongest value of [FieldAccess] that two values both include, or "" if there is none.
func CommonAccess(a, b string) string {
	switch {
	case a == "" || b == "":
		return ""
	case a == b || b == AccessClusterAdmin:
		return a
	case a == AccessClusterAdmin:
		return b
	}
	return AccessViewer
}

// hasClusterAccess reports whether the role in a spec reaches beyond its namespace.
func hasClusterAccess(f api.Fields) bool {
	role := fields.PodSpec(f).Access()
	return role == AccessClusterViewer || role == AccessClusterAdmin
}

// accessRules refuses the mounts that would collide with the socket's directory.
func accessRules(f api.Fields, add api.Report) {
	if !f.Has(FieldAccess) {
		return
	}

	for _, at := range f.Paths() {
		if api.Match("spec.containers.*.mounts.*.path", at) && strings.HasPrefix(path.Clean(f.String(at))+"/", host.APIDir+"/") {
			add(at, "%s holds the socket of a pod with access; choose another path", host.APIDir)
		}
	}
}
