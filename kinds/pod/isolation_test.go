package pod

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
)

func TestBadIsolationIsRefused(t *testing.T) {
	for at, value := range map[string]string{
		"spec.containers.a.security.add": `["NET_ADMN"]`, "spec.containers.a.devices": `["kvm"]`, "spec.containers.a.ulimits.nofile": `"-1:5"`,
		"spec.containers.a.ports.http": "80", "spec.host": `["ipc"]`, "spec.hostname": `"a b"`, "spec.extraHosts.db": `["there"]`,
	} {
		f := api.Fields{"spec.containers.a.image": `"a"`, "spec.host": `["network"]`}
		f[at] = value
		var got []string
		if CheckSpec(f, func(path, _ string, _ ...any) { got = append(got, path) }); !slices.Equal(got, []string{at}) {
			t.Errorf("%s: %s has problems at %v", at, value, got)
		}
	}
}

func TestWeakenedIsolationIsNamed(t *testing.T) {
	got := Weakened(api.Fields{"spec.host": `["pid"]`, "spec.containers.a.security.setuid": "false", "spec.containers.a.security.drop": `["ALL"]`,
		"spec.network.interfaces.lan.attach": `"eth0"`})
	if !slices.Equal(got, []string{`spec.host: ["pid"]`, `spec.network.interfaces.lan.attach: "eth0"`}) {
		t.Errorf("got %q", got)
	}
}
