package site

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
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

// ServedSecrets returns the secrets that a machine needs to serve a site. It lacks those for ordering certificates and for DNS records.
// A key has no name if the site has no such secret.
func ServedSecrets(site api.Key, f api.Fields) []api.Key {
	keys := append(UserSecrets(site.Namespace, f), Secret(site, f))
	for _, at := range places(f) {
		keys = append(keys, secret.Key(site.Namespace, f.String(at+".https.trust")))
	}
	return keys
}

// CopiedLogins returns the secrets that the inventory of a Compose project lists. They hold its proxy's login for DNS.
func CopiedLogins(namespace string, inventory api.Fields) (keys []api.Key) {
	for line := range strings.FieldsSeq(inventory.String(config.InventoryObjects)) {
		if name, isSecret := strings.CutPrefix(line, "Secret/"); isSecret {
			keys = append(keys, secret.Key(namespace, name))
		}
	}
	return keys
}
