package placed

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

func TestReplicasAndTheirSurgeGetConsecutiveShims(t *testing.T) {
	group := func(slot int) uint32 {
		key := api.Key{Kind: "Pod", Namespace: "default", Name: fmt.Sprint("web-", slot)}
		return shimGroup(key, api.Fields{"spec.parent.object": api.Str("deployment/web"), "spec.parent.slot": api.Int(slot)})
	}
	for slot := range 8 {
		if group(slot+1) != group(slot)+1 {
			t.Errorf("slot %d has group %d, and the next %d", slot, group(slot), group(slot+1))
		}
	}
}

func TestWhichPodsKeepTheirOwnShim(t *testing.T) {
	const app = "spec.containers.app."
	text := api.Str("x")
	for name, c := range map[string]struct {
		fields api.Fields
		own    bool
	}{
		"plain":              {api.Fields{app + "image": text}, false},
		"secret":             {api.Fields{app + "mounts.m.secret": text}, false},
		"config":             {api.Fields{app + "mounts.m.config": text}, false},
		"tmpfs":              {api.Fields{app + "mounts.m.tmpfs": text}, false},
		"HTTP probe":         {api.Fields{app + "probes.liveness.http": text}, false},
		"processor limit":    {api.Fields{app + "resources.cpu": api.CPU(100)}, false},
		"tiny limit":         {api.Fields{app + "resources.cpu": api.CPU(10)}, true},
		"own volume":         {api.Fields{app + "mounts.m.path": text}, true},
		"config in a volume": {api.Fields{app + "mounts.m.config": text, app + "mounts.m.volume": text}, true},
		"share":              {api.Fields{app + "mounts.m.share": text}, true},
		"machine's path":     {api.Fields{app + "mounts.m.machine": text}, true},
		"failover":           {api.Fields{"spec.onLoss": api.Str("failover")}, true},
		"lease":              {api.Fields{"status.leases.a": api.Int(1)}, true},
		"sleep":              {api.Fields{"spec.sleep": api.Duration(time.Minute)}, true},
		"no restart":         {api.Fields{"spec.restart": api.Str("never")}, true},
		"command as probe":   {api.Fields{app + "probes.readiness.exec": api.List("true")}, true},
		"image's probe":      {api.Fields{app + "probes.readiness.fromImage": text}, true},
	} {
		if got := needsOwnShim(c.fields, host.Healthcheck{Test: []string{"CMD", "true"}}); got != c.own {
			t.Errorf("%s: own shim is %v", name, got)
		}
	}

	if needsOwnShim(api.Fields{app + "probes.readiness.fromImage": text}, host.Healthcheck{}) {
		t.Error("a pod has its own shim for the health check of an image that has none")
	}
}
