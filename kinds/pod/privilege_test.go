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

func TestAPortOfAnotherNamespaceNeedsThePrivilege(t *testing.T) {
	listing := func(group, port string) api.Fields { return api.Fields{"spec.containers.c." + group + ".p": port} }
	groups := []string{"hostPorts", "loopbackPorts"}
	for _, theirs := range groups {
		cluster := kindtest.NewCluster()
		cluster.All = append(cluster.All, &lifecycle.Object{Key: api.Key{Kind: "Deployment", Namespace: "b"}, Fields: listing(theirs, "81")})

		for _, ours := range groups {
			for name, c := range map[string]struct {
				namespace     string
				before, after api.Fields
				refused       bool
			}{
				"their port":          {"a", nil, listing(ours, "81"), true},
				"another port":        {"a", nil, listing(ours, "82"), false},
				"the same namespace":  {"b", nil, listing(ours, "81"), false},
				"an unchanged clash":  {"a", listing(ours, "81"), listing(ours, "81"), false},
				"a clash that widens": {"a", listing("loopbackPorts", "81"), listing(ours, "81"), ours == "hostPorts"},
			} {
				edit := lifecycle.Edited{Key: api.Key{Kind: "Pod", Namespace: c.namespace}, Before: c.before, After: c.after}
				if why := foreignPorts(&lifecycle.Draft{Cluster: cluster}, edit); (why != "") != c.refused {
					t.Errorf("%s in %s, beside %s: got %q, want a refusal: %t", name, ours, theirs, why, c.refused)
				}
			}
		}
	}
}
