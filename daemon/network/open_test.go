package network

import (
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// The firewall must pass a published port before its pod is ready, and wherever the pod runs now, since it can move.
func TestPublishedPortNeedsForwardingFromTheStart(t *testing.T) {
	for _, tt := range []struct {
		machines []string
		publish  bool
		want     bool
	}{{[]string{"m1", "m2"}, true, true}, {[]string{"m1", "m2"}, false, false}, {[]string{"m1"}, true, false}} {
		f := &Follower{}
		f.subscribe()
		for _, name := range tt.machines {
			key := api.Key{Kind: "Machine", Name: name}
			f.machines[key] = &lifecycle.Object{Key: key}
		}
		f.host.pods = map[api.Key]*lifecycle.Object{{Kind: "Pod", Name: "web"}: {Fields: api.Fields{
			"spec.containers.app.hostPorts.http": "8080", "spec.network.publish": api.Bool(tt.publish),
		}}}

		if _, got := f.OpenPorts(); got != tt.want {
			t.Errorf("machines %v, published %v: got %v", tt.machines, tt.publish, got)
		}
	}
}

// A relay at 127.0.0.1 would keep the tunnel from opening its port later.
func TestTheTunnelsPortIsReservedWhileItIsOff(t *testing.T) {
	if f := new(Follower); !f.UsesPort(51820) || f.UsesPort(51821) {
		t.Error("want only 51820 to be reserved")
	}
}
