package exemption

import (
	"fmt"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestPlainLinksListsTheMachinesThatTheEarlierDefaultLeavesInClear(t *testing.T) {
	c := kindtest.NewCluster()
	c.All = []*lifecycle.Object{kindtest.Machine("plain", api.Fields{}), kindtest.Machine("chosen", api.Fields{"spec.wireguard": "false"})}
	for _, device := range []string{"kernel", "process"} {
		m := kindtest.Machine(device, api.Fields{})
		m.Results["wireguard"] = lifecycle.Result{Phase: lifecycle.PhaseDone, Outputs: api.Fields{"status.wireguard.device": api.Str(device)}}
		c.All = append(c.All, m)
	}
	if got := fmt.Sprint(plainLinks().Uses(c)); got != "[machine/process]" {
		t.Errorf("after the upgrade: got %s, want the machine with the peer's device", got)
	}

	c.All = append(c.All, &lifecycle.Object{Key: Upgrade()})
	if got := fmt.Sprint(plainLinks().Uses(c)); got != "[machine/plain]" {
		t.Errorf("during the upgrade: got %s, want the machine without a device", got)
	}
}

func TestOnlySitesFromLabelsAreRecorded(t *testing.T) {
	c := kindtest.NewCluster()
	add := func(kind, namespace, name string, f api.Fields) {
		c.All = append(c.All, &lifecycle.Object{Key: api.Key{Kind: kind, Namespace: namespace, Name: name}, Fields: f})
	}
	listed := api.Str("Service/written Site/web")
	add("Config", "shop", config.Inventory, api.Fields{config.InventoryObjects: listed})
	add("Site", "shop", "web", api.Fields{})
	add("Site", "shop", "written", api.Fields{})
	add("Config", "blog", config.Inventory, api.Fields{config.InventoryObjects: listed, config.InventoryProxy: api.Str("../edge")})
	add("Site", "blog", "web", api.Fields{"spec.tls.acme.email": api.Str("me@a.test")})
	add("Config", "queue", config.Inventory, api.Fields{config.InventoryObjects: listed})

	if got := fmt.Sprint(plainSites().Uses(c), unnamedProxy().Uses(c)); got != "[site/shop/web] [namespace/shop]" {
		t.Errorf("got %s, want the site and the project shop", got)
	}
}
