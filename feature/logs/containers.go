package logs

import (
	"slices"

	"starling.dev/starling/api"
)

// MainContainer returns the only container of a spec that is neither a sidecar nor an init container, or "".
func MainContainer(spec api.Fields) string {
	main := slices.DeleteFunc(spec.Keys("spec.containers"), func(name string) bool {
		return spec.Has(api.Child("spec.containers", name) + ".role")
	})
	if len(main) != 1 {
		return ""
	}
	return main[0]
}

// DefaultContainer returns the container of a pod that a request without a name means, or "" if the request must name one.
func DefaultContainer(spec, status api.Fields) string {
	main := MainContainer(spec)

	// Until it has started, the cause of a failure is in another container.
	if len(spec.Keys("spec.containers")) > 1 && !status.Has(api.Child("status.containers", main)+".id") {
		return ""
	}
	return main
}
