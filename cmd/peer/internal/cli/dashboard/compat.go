package dashboard

import (
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/features"
)

// knowDockerDefaults reports whether the peers of all machines accept [defaultsField].
func knowDockerDefaults(machines []*apiv1.Object) bool {
	level := features.Since(kinds.Catalog(), "Deployment", defaultsField)
	return !slices.ContainsFunc(machines, func(m *apiv1.Object) bool { return features.Lacks(m.GetStatus(), level) && !m.GetDeleting() })
}
