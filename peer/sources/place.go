package sources

import (
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/lifecycle"
)

// Place is where a pod's container runs.
type Place struct {
	PodID, Container string
	Machine          string
	Other            apiv1connect.StarlingClient // nil if this machine runs it
}

// PlacedOn returns the machine of a pod or a volume, or "".
func PlacedOn(o *lifecycle.Object) string { return o.Status().String("status.machine") }
