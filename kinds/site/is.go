package site

import "starling.dev/starling/api"

// Is reports whether a key is that of a site.
func Is(key api.Key) bool { return key.Kind == table.Name }
