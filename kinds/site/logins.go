package site

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

// UserSecrets returns the secrets with the users whom a site admits by a password. It may repeat some.
func UserSecrets(namespace string, f api.Fields) (keys []api.Key) {
	for _, at := range places(f) {
		if name := f.String(at + ".auth.basic"); name != "" {
			keys = append(keys, secret.Key(namespace, name))
		}
	}
	return keys
}
