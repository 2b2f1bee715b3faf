package pod

import (
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/codec"
)

func TestAPodWithAnAliasFindsItsMachineOverIPv4(t *testing.T) {
	f, machine := api.Fields{"spec.extraHosts.gateway": api.List("machine")}, netip.MustParseAddr("fd00::1")
	if got := hostsFile(codec.Decode[containerReads](f), "web", machine); !strings.Contains(got, "fd00::1 gateway\n") {
		t.Errorf("without an alias:\n%s", got)
	}
	f[alias.Field] = api.Str("172.16.0.9")
	if got := hostsFile(codec.Decode[containerReads](f), "web", machine); !strings.Contains(got, "192.0.0.7 gateway\n") {
		t.Errorf("with an alias:\n%s", got)
	}
}

func TestTheFirstLabelOfAHostNameResolvesWithDockersDefaults(t *testing.T) {
	f := api.Fields{"spec.hostname": api.Str("mx.corp.test"), alias.Field: api.Str("172.16.0.9")}
	if got := hostsFile(codec.Decode[containerReads](f), "mail", netip.Addr{}); !strings.HasSuffix(got, "172.16.0.9 mx.corp.test\n") {
		t.Errorf("in a native spec:\n%s", got)
	}

	f["spec.containers.app.defaults"] = api.Str(DefaultsDocker)
	if got := hostsFile(codec.Decode[containerReads](f), "mail", netip.Addr{}); !strings.HasSuffix(got, "172.16.0.9 mx.corp.test mx\n") {
		t.Errorf("with Docker's defaults:\n%s", got)
	}
}
