package auth

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/identity"
)

func TestWarningsNameNoVolumeThatTheCallerMayNotRead(t *testing.T) {
	c := kindtest.NewCluster()
	c.All = append(c.All, &lifecycle.Object{Key: volume.Key("bank", "data"), Results: map[string]lifecycle.Result{
		volume.StepHold: {Outputs: api.Fields{"status.claims.a.machine": `"a"`, "status.claims.a.term": "1"}},
	}})
	edits := []peer.Edit{{Kind: peer.EditApply, Key: volume.Key("shop", "data"), Fields: api.Fields{"spec.copies": "0"}}}

	for namespace, want := range map[string]int{"": 1, "shop": 0} {
		caller := Caller{Kind: User, User: identity.User{Roles: []identity.Role{{Name: "operator", Namespace: namespace}}}}
		got := admit.Warnings(caller.Readable(c), edits, func(api.Key) (int64, bool) { return 0, false }, nil)
		if strings.Count(strings.Join(got, " "), "bank") != want {
			t.Errorf("an operator of %q gets %q", namespace, got)
		}
	}
}
