package service

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/lifecycle"
)

// WithHolders adds the users of an exhausted pool to the cause of a service or site. Users in other namespaces are counted, and
// not named. It returns any other cause unchanged.
func WithHolders(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	if f.Code != api.PoolExhausted {
		return f
	}

	var names []string
	elsewhere := 0
	for _, other := range holders(s.Cluster) {
		switch pool, addresses := PoolOf(other); {
		case other.Key == o.Key || pool != o.Fields.String("spec.pool") || len(addresses) == 0:
		case other.Key.Namespace == o.Key.Namespace:
			names = append(names, other.Key.String())
		default:
			elsewhere++
		}
	}

	if len(names) > 0 {
		f.Sentence += "; its addresses are used by " + finding.List(names)
	}
	if elsewhere > 0 {
		f.Sentence += fmt.Sprintf("; its users in other namespaces: %d", elsewhere)
	}
	return f
}
