package people

import (
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

func TestAPatternIsNotTheDefaultNamespaceOfAToken(t *testing.T) {
	for namespace, want := range map[string]string{"shop": "shop", "shop-pr-*": ""} {
		if got := onlyNamespace([]*apiv1.UserRole{{Role: "operator", Namespace: namespace}}); got != want {
			t.Errorf("a token for %s has the default %q, want %q", namespace, got, want)
		}
	}
}
