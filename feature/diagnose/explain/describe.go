package explain

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// maxClauses bounds a description. A site may have many routes.
const maxClauses = 10

// description summarizes a converged object, so that a person can spot a spec that is valid but wrong.
func description(c *peer.Core, scene *lifecycle.Scene, of lifecycle.Subject) string {
	if !of.Works() {
		return ""
	}

	var users, clauses []string
	for _, key := range peer.Users(c, of.Object.Key) {
		users = append(users, key.String())
	}
	if table := of.Kind.Table; len(users) > 0 {
		clauses = append(clauses, "it is used by "+finding.List(users))
	} else if table.HoldsValues && !table.Sealed && !api.ConfiguresCluster(of.Object.Key) { // the cluster itself uses some secrets
		clauses = append(clauses, "nothing uses it")
	}

	if describe := of.Kind.Explainer.Describe; describe != nil {
		clauses = append(clauses, describe(scene, of)...)
	}
	if len(clauses) > maxClauses {
		clauses = append(clauses[:maxClauses], "...")
	}
	return strings.Join(clauses, "; ")
}
