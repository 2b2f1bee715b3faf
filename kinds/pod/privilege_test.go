package pod

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/kindtest"
	"starling.dev/starling/lifecycle"
)

func TestPortsOfAnInvalidSpecStayBounded(t *testing.T) {
	spec := api.Fields{FieldPortRanges: api.List(slices.Repeat([]string{"1-65535"}, 100)...)}
	if n := len(HostPorts(spec)); n > 2*allPorts {
		t.Errorf("the spec has %d host ports", n)
	}
}

func TestDefaultCapabilitiesAndTheTimeZoneWeakenNothing(t *testing.T) {
	const at = "spec.containers.app."
	mount := func(path string, readOnly bool) api.Fields {
		return api.Fields{at + "mounts.m.machine": api.Str(path), at + "mounts.m.readonly": api.Bool(readOnly)}
	}
	for weak, specs := range map[bool][]api.Fields{
		false: {{at + "security.add": api.List("CHOWN", "SETUID")}, mount("/etc/localtime", true), mount("/etc/timezone", true)},
		true: {
			{at + "security.add": api.List("CHOWN", "NET_RAW")}, {at + "security.add": api.List("ALL")},
			{at + "cdi": api.List("gpu:1")}, {at + "devices": api.List("/dev/dri")},
			mount("/etc/localtime", false), mount("/etc", true), mount("/etc/timezone/../hosts", true),
		},
	} {
		for _, f := range specs {
			if got := Weakened(f); (len(got) > 0) != weak {
				t.Errorf("%v is weakened by %q", f, got)
			}
		}
	}
}

func TestAPortOnTheLoopbackReservesNoHostPort(t *testing.T) {
	edit := lifecycle.Edited{Key: api.Key{Kind: "Pod", Namespace: "a"}, After: api.Fields{"spec.containers.c.hostPorts.p": "81"}}
	for group, refused := range map[string]bool{"hostPorts": true, "loopbackPorts": false} {
		cluster := kindtest.NewCluster()
		cluster.All = append(cluster.All, &lifecycle.Object{
			Key: api.Key{Kind: "Pod", Namespace: "b"}, Fields: api.Fields{"spec.containers.c." + group + ".p": "81"},
		})
		if why := foreignPorts(&lifecycle.Draft{Cluster: cluster}, edit); (why != "") != refused {
			t.Errorf("beside %s: got %q", group, why)
		}
	}
}
