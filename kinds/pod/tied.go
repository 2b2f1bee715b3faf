package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/maintenance"
)

// Ties returns the part of a deployment's status that [TiedMachines] reads.
func Ties(status api.Fields) api.Fields {
	ties := api.Fields{}
	for _, machine := range TiedMachines(status) {
		at := api.Child(maintenance.FieldTies, machine)
		ties[at] = status[at]
	}
	return ties
}

// TiedMachines returns the machines that have directories which a deployment's pods have written to, also while it is stopped.
func TiedMachines(status api.Fields) []string { return status.Keys(maintenance.FieldTies) }
