package pod

import (
	"fmt"
	"testing"

	"starling.dev/starling/api"
)

func TestProtocols(t *testing.T) {
	spec := api.Fields{
		"spec.containers.app.ports.dns": "5353", "spec.containers.app.hostPorts.dns": "53",
		FieldPortRanges: api.List("65000-65535"), FieldProtocols: api.List("53/udp", "65100-65535/udp", "65535/tcp"),
	}
	for protocol, want := range map[string]string{"tcp": "[65000-65099 65535]", "udp": "[53 65100-65535]"} {
		if got := fmt.Sprint(OpenRuns(spec, protocol)); got != want {
			t.Errorf("open for %s: %s, want %s", protocol, got, want)
		}
	}
	for _, entry := range []string{"5353/udp", "53", "53/sctp", "54-53/udp", "0/tcp"} {
		if CheckProtocol(spec, entry) == nil {
			t.Errorf("%q is accepted", entry)
		}
	}
}
