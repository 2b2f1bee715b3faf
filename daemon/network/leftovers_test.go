package network

import (
	"testing"

	"starling.dev/starling/netstack/service"
)

func TestAReplacedPodComesLastWhileItIsConnectedHere(t *testing.T) {
	l, err := newLeftovers(Config{Self: "m1"})
	if err != nil {
		t.Fatal(err)
	}
	connected := true
	l.exists = func(string) bool { return connected }
	on := func(machine string) service.Pod {
		return l.demote(service.Pod{ID: "0123456789abcdef", Home: machine, Serving: true})
	}

	if !on("m2").Serving || !on("m1").Serving {
		t.Error("a pod that runs once does not serve")
	}
	if p := on("m2"); p.Serving || !p.Outdated || l.sweep() {
		t.Errorf("the replaced pod is %+v", p)
	}
	connected = false
	if !l.sweep() || !on("m2").Serving {
		t.Error("the replacement does not serve after the old pod has gone")
	}
}
