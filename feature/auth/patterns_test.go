package auth

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/peer/identity"
)

func TestAPatternIsTheBeginningOfANameAndOneWildcard(t *testing.T) {
	longest := strings.Repeat("a", 62) + "*"
	for _, pattern := range []string{"s*", "shop*", "shop-pr-*", longest} {
		if err := CheckRole(identity.Role{Name: viewer, Namespace: pattern}); err != nil {
			t.Errorf("%s is refused: %v", pattern, err)
		}
	}

	for _, pattern := range []string{"*", "**", "*-pr", "a*b", "a**", "a*b*", "-*", "Shop*", "a/*", "a'*", "a" + longest} {
		err := CheckRole(identity.Role{Name: viewer, Namespace: pattern})
		if api.CodeOf(err) != api.Invalid || !strings.Contains(err.Error(), "as in 'shop-*'") {
			t.Errorf("%s: got %v, want an error with an example", pattern, err)
		}
	}

	if CheckRole(identity.Role{Name: privileged, Namespace: "shop-*"}) == nil {
		t.Error("a pattern limits the role privileged, want an error")
	}
}

func TestAPatternCoversOnlyTheNamesThatBeginWithIt(t *testing.T) {
	user := userWith("admin/shop-*", "admin/def*", "admin/default*")
	for name, want := range map[string]bool{
		"shop-1": true, "shop-pr-1": true, "def": true, "default-1": true,
		"shop": false, "shopping": false, "my-shop-1": false, api.DefaultNamespace: false,
		"*": false, "shop-*": false, "shop-pr-*": false, "shop-": false, "shop-1/../bank": false,
	} {
		pod, limits := api.Key{Kind: "Pod", Namespace: name, Name: "web"}, api.Key{Kind: "Namespace", Name: name}
		for _, need := range []Need{NeedFor(Read, pod), NeedFor(Change, pod), NeedFor(Read, limits), NeedFor(Audit, limits)} {
			if got := user.Has(need); got != want {
				t.Errorf("%q: meets %+v: %t, want %t", name, need, got, want)
			}
		}
	}

	for right := range rights {
		if user.Has(Need{Right: right}) {
			t.Errorf("a pattern gives the right %s in the whole cluster", right)
		}
	}
}

func TestAnAdminGrantsNothingWiderThanTheOwnRole(t *testing.T) {
	for _, c := range []struct {
		own, granted string
		want         bool
	}{
		{"", "shop-*", true},
		{"shop-*", "shop-*", true},
		{"shop-*", "shop-pr-*", true},
		{"shop-*", "shop-x", true},
		{"shop-*", "shop", false},
		{"shop-*", "shop*", false},
		{"shop-*", "sho*", false},
		{"shop-*", "", false},
		{"shop", "shop*", false},
		{"shop-pr-1", "shop-pr-*", false},
		{"def*", api.DefaultNamespace, false},
	} {
		roles := []identity.Role{{Name: viewer, Namespace: c.granted}}
		token := identity.User{Keys: []string{identity.TokenKey(nil)}, Roles: roles}
		for action, change := range map[string]identity.UserChange{
			"grant": {AddRoles: roles}, "revoke": {DropRoles: roles},
			"create a token for": {Create: true, AddKeys: token.Keys, AddRoles: roles}, "remove a token for": {Remove: true},
		} {
			if got := userWith("admin/"+c.own).MayChange(token, change) == nil; got != c.want {
				t.Errorf("an admin of %q may %s %q: %t, want %t", c.own, action, c.granted, got, c.want)
			}
		}
	}
}

func TestARefusalGivesAPatternOnlyWhereItWorks(t *testing.T) {
	for need, want := range map[Need]string{
		{Right: Grant, Namespace: "sho*"}:                "peer user grant u admin --namespace 'sho*'",
		{Right: Change, Namespace: api.DefaultNamespace}: "only in shop-* (name one with -n NAMESPACE,",
		{Right: Read, Namespace: "shop-*"}:               "only a role takes a pattern; name one namespace",
	} {
		if err := userWith("admin/shop-*").May(need); err == nil || !strings.Contains(err.Message, want) {
			t.Errorf("%+v: got %v, want %q", need, err, want)
		}
	}
}
