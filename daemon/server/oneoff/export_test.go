package oneoff

import "starling.dev/starling/api"

// PodWith returns a planned pod with a spec, for the tests that can't be in this package since they import the server.
func PodWith(key api.Key, spec api.Fields) Pod { return Pod{Key: key, spec: spec} }
