package auth

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

func TestOnlyAnAdminRevokesPasswordsOfBackups(t *testing.T) {
	edit := peer.Edit{Kind: peer.EditPatch, Key: volume.Key("shop", "db"), Fields: api.Fields{volume.FieldRevoked: api.List("0a1b2c3d")}}
	for role, want := range map[string]bool{"admin": true, "admin/shop": true, "operator": false, "admin/blog": false} {
		if fault := userWith(role).MayEdit([]peer.Edit{edit}); (fault == nil) != want {
			t.Errorf("%s: got %v, want allowed: %v", role, fault, want)
		}
	}
}
