package admit

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// NeedsPassword reports whether some edits rely on a value of a secret as a password, as the backups of a volume do.
func NeedsPassword(edits []peer.Edit, key api.Key, name string) bool {
	return slices.ContainsFunc(passwords(edits), func(p lifecycle.Password) bool { return p.Secret == key && p.Name == name })
}
