package vault

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
)

// The cluster shows no ranks, as on a machine whose core has yet to learn of a demotion.
func TestWhichMembersGetAValue(t *testing.T) {
	c := kindtest.NewCluster()
	c.All[0].Fields["spec.labels.zone"] = `"eu"`
	for name, spec := range map[string]api.Fields{
		"bank": {selector.FieldManagersOnly: "true"},
		"shop": {selector.FieldRequire + ".zone": `"eu"`},
	} {
		c.All = append(c.All, &lifecycle.Object{Key: api.Key{Kind: selector.NamespaceKind, Name: name}, Fields: spec})
	}

	for _, tt := range []struct {
		namespace, member string
		synced, want      bool
	}{
		{"blog", "b", true, true},
		{"blog", "unlisted", true, true},
		{"blog", "", true, false},
		{"blog", "b", false, false},
		{"shop", "a", true, true},
		{"shop", "b", true, false},
		{"shop", "unlisted", true, false},
		{"bank", "a", true, false},
	} {
		if err := share(c, tt.synced, secret.Key(tt.namespace, "db"), tt.member); (err == nil) != tt.want {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
