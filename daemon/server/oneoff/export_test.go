package oneoff

import (
	"context"

	"starling.dev/starling/api"
)

// PodWith returns a planned pod with a spec, for the tests that can't be in this package since they import the server.
func PodWith(key api.Key, spec api.Fields) Pod { return Pod{Key: key, spec: spec} }

// Sweep deletes the abandoned objects once.
func (p *Pods) Sweep(ctx context.Context) { p.sweep(ctx) }
