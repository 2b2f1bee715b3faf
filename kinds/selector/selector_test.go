package selector_test

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

func TestWhichMachinesHavePodsAndSecrets(t *testing.T) {
	eu := api.Fields{"spec.labels.zone": `"eu"`}
	c := kindtest.NewCluster()
	c.All = []*lifecycle.Object{kindtest.Machine("a", eu), kindtest.Machine("b", nil), kindtest.Machine("c", eu), kindtest.Machine("d", nil)}
	member := lifecycle.Member{Alive: true, Untrusted: true}
	c.Dead = map[string]lifecycle.Member{"c": member, "d": member, "e": member, "f": {Removed: true}} // e and f have no objects
	shop := &lifecycle.Object{Key: api.Key{Kind: selector.NamespaceKind, Name: "shop"}}
	c.All = append(c.All, shop)

	for _, tt := range []struct {
		spec          api.Fields
		deleted       bool
		pods, secrets string
	}{
		{nil, false, "abcdef", "abcde"},
		{api.Fields{selector.FieldManagersOnly: "false"}, false, "abcdef", "abcde"},
		{api.Fields{selector.FieldManagersOnly: "true"}, true, "abcdef", "abcde"},
		{api.Fields{selector.FieldManagersOnly: "true"}, false, "ab", "ab"},
		{api.Fields{selector.FieldRequire + ".zone": `"eu"`}, false, "ac", "abc"},
		{api.Fields{selector.FieldRequire + ".zone": `"eu"`, selector.FieldManagersOnly: "true"}, false, "a", "ab"},
		{api.Fields{api.Child(selector.FieldRequire, "node.hostname"): `"e"`}, false, "", "ab"},
	} {
		shop.Fields, shop.Deleted = tt.spec, tt.deleted
		s, pods, secrets := selector.Of(c, "shop"), "", ""
		for _, m := range []string{"a", "b", "c", "d", "e", "f"} {
			if s.Allows(c, m) {
				pods += m
			}
			if s.SharesSecrets(c, m) {
				secrets += m
			}
			if c.Belongs(m) && s.SharesSecrets(c, m) == slices.Contains(selector.Withheld(c, m), "shop") {
				t.Errorf("%v: Withheld disagrees about %s", tt.spec, m)
			}
		}
		if pods != tt.pods || secrets != tt.secrets {
			t.Errorf("%v: pods on %q and secrets on %q; want %q and %q", tt.spec, pods, secrets, tt.pods, tt.secrets)
		}
	}
}
