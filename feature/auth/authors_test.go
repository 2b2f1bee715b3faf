package auth

import (
	"strings"
	"testing"

	"starling.dev/starling/peer/identity"
)

func TestAuthorsNames(t *testing.T) {
	for name, want := range map[string]string{
		"": "user:root", "alice": "user:alice", "A.b_c-9@example": "user:A.b_c-9@example", strings.Repeat("a", 64): "user:" + strings.Repeat("a", 64),
	} {
		if got, err := author(name); err != nil || got != want {
			t.Errorf("%q becomes %q, %v", name, got, err)
		}
	}
	for _, name := range []string{"alice smith", "a/b", "user:bob", "é", "a\n", "\xff", "a\x00", strings.Repeat("a", 65)} {
		if got, err := author(name); err == nil {
			t.Errorf("%q is taken as %q", name, got)
		}
	}
}

func TestOnlyRootIsPrivilegedWithoutBeingAUser(t *testing.T) {
	for author, want := range map[string]bool{"user:root@m1": true, "user:removed": false, "user:pod/default/a": false} {
		if got := Behind(author, &identity.Users{}).Has(Need{Right: Privileged}); got != want {
			t.Errorf("%s: %v", author, got)
		}
	}
}
