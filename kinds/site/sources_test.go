package site

import (
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

// A secret that sources misses could be deleted while a site uses it.
func TestSourcesCoverEveryFieldThatNamesASecret(t *testing.T) {
	key := secret.Key("shop", "x")
	for _, field := range table.Fields {
		f := api.Fields{"spec.to": api.Str("web:http"), strings.ReplaceAll(field.Path, "*", "a"): api.Str(key.Name)}
		used := len(uses(f, key, func(string) bool { return true })) > 0
		if listed := slices.Contains(sources("shop", f), key); listed != used {
			t.Errorf("the secret in %s is used: %v, and listed: %v", field.Path, used, listed)
		}
	}
}
