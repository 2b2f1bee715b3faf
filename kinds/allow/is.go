package allow

import "starling.dev/starling/api"

// Is reports whether a key is that of an Allow.
func Is(key api.Key) bool { return key.Kind == table.Name }
