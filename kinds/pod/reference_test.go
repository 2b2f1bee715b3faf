package pod

import (
	"testing"

	"starling.dev/starling/api"
)

func TestMisspeltReferenceDoesNotBecomeThePassword(t *testing.T) {
	for value, want := range map[string]bool{
		"${secrets/db:password}": true, "${configs/app:level}": true,
		"${secret/db:password}": false, "$${secrets/db:password}": false, "${secrets}": false,
	} {
		refused := false
		useRules(api.Fields{"spec.containers.app.env.A": api.Str(value)}, "app", func(string, string, ...any) { refused = true })
		if refused != want {
			t.Errorf("%s: refused is %v", value, refused)
		}
	}
}
