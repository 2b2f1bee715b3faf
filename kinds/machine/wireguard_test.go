package machine

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestOnlyAnExemptMachineWithoutADeviceMaySendInClear(t *testing.T) {
	covering := func(machine string) *lifecycle.Object {
		key := exemption.Key(api.DefaultNamespace, exemption.PlainLinks)
		return &lifecycle.Object{Key: key, Fields: api.Fields{exemption.FieldCovers: api.List("machine/" + machine)}}
	}

	for name, c := range map[string]struct {
		exemption *lifecycle.Object
		previous  api.Fields
		want      bool
	}{
		"exempt":                   {covering("a"), nil, true},
		"another one is exempt":    {covering("b"), nil, false},
		"during an upgrade":        {&lifecycle.Object{Key: exemption.Upgrade()}, nil, true},
		"exempt, but had a device": {covering("a"), api.Fields{"status.wireguard.key": `"K="`}, false},
	} {
		cluster, fake := kindtest.NewCluster(), &tunnelHost{Host: kindtest.NewHost()}
		cluster.All = append(cluster.All, c.exemption)
		in := kindtest.Inputs(deriveEncrypts(cluster.All[0], cluster))
		in.Previous = c.previous

		if _, err := tunnelEnd(t.Context(), fake, in); err != nil || fake.exempt != c.want {
			t.Errorf("%s: exempt is %t (%v), want %t", name, fake.exempt, err, c.want)
		}
	}
}
