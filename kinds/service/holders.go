package service

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// byPool lists services and sites by the pool from which they have addresses.
var byPool = lifecycle.Index{Name: "pools", Terms: func(o *lifecycle.Object) []string {
	if pool, addresses := PoolOf(o); len(addresses) > 0 {
		return []string{pool}
	}
	return nil
}}

// WithHolders adds the users of an exhausted pool to the cause of a service or site. Users in other namespaces are counted, and
// not named. It returns any other cause unchanged.
func WithHolders(s *lifecycle.Scene, o *lifecycle.Object, f finding.Finding) finding.Finding {
	if f.Code != api.PoolExhausted {
		return f
	}

	var names []string
	elsewhere := 0
	pool := o.Fields.String("spec.pool")
	for _, other := range slices.Concat(byPool.Find(s.Cluster, "Service", pool), byPool.Find(s.Cluster, "Site", pool)) {
		switch {
		case other.Key == o.Key:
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
