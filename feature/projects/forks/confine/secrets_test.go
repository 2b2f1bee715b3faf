package confine

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

func TestAForkGetsNoLoginForDNSThatHasOutlivedItsSite(t *testing.T) {
	withheld := Withheld(map[api.Key]api.Fields{
		config.Key("shop", config.Inventory): {config.InventoryObjects: `"Deployment/web Secret/a-test-dns"`},
		secret.Key("shop", "a-test-dns"):     {"spec.values.token": `"made-up-1"`},
		secret.Key("shop", "stored"):         {"spec.values.TOKEN": `"made-up-1"`, "spec.values.SPARE": `"made-up-2"`},
	}, nil)

	for value, want := range map[Value]bool{{"a-test-dns", "token"}: true, {"stored", "TOKEN"}: true, {"stored", "SPARE"}: false} {
		if withheld[value] != want {
			t.Errorf("%v is withheld: %t, want %t", value, withheld[value], want)
		}
	}
}
