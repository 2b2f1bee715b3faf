package pod

import (
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
)

func TestAPodWithAnAliasFindsItsMachineOverIPv4(t *testing.T) {
	f, machine := api.Fields{"spec.extraHosts.gateway": api.List("machine")}, netip.MustParseAddr("fd00::1")
	if got := hostsFile(f, "web", machine); !strings.Contains(got, "fd00::1 gateway\n") {
		t.Errorf("without an alias:\n%s", got)
	}
	f[alias.Field] = api.Str("172.16.0.9")
	if got := hostsFile(f, "web", machine); !strings.Contains(got, "192.0.0.7 gateway\n") {
		t.Errorf("with an alias:\n%s", got)
	}
}
