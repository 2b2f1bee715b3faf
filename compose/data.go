package compose

import (
	"fmt"

	"starling.dev/starling/kinds/deployment"
)

// convertDataExtensions converts x-replicates. A job keeps no data of its own, so it has no such field.
func convertDataExtensions(s *service) {
	if s.isSwitchedOn("x-replicates", s.in.Extensions) && !s.job {
		s.out[deployment.FieldReplicates] = "true"
	}
}

// isSwitchedOn returns the value of an extension that is true or false, and refuses any other. It is false by default.
func (p place) isSwitchedOn(extension string, extensions map[string]any) bool {
	value, isSet := extensions[extension]
	text := fmt.Sprint(value) // a variable gives a string
	if isSet && text != "true" && text != "false" {
		p.refuse(extension, "%v is neither true nor false", value)
	}
	return text == "true"
}
