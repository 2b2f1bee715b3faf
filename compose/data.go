package compose

import (
	"fmt"

	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/pod"
)

// convertDataExtensions converts x-replicates and x-disposable. A job keeps no data of its own, so it needs neither.
func convertDataExtensions(s *service) {
	if s.isSwitchedOn("x-replicates", s.in.Extensions) && !s.job {
		s.out[deployment.FieldReplicates] = "true"
	}
	if s.isSwitchedOn("x-disposable", s.in.Extensions) && !s.job {
		s.out[pod.FieldDisposable] = "true"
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
