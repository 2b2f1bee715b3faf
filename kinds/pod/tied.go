package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
)

// TiedMachines returns the machines that have directories which a deployment's pods have written to, also while it is stopped.
func TiedMachines(status api.Fields) []string { return status.Keys(maintenance.FieldTies) }
