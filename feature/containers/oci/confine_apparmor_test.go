package oci

import (
	"testing"

	specs "github.com/opencontainers/runtime-spec/specs-go"

	"starling.dev/starling/kinds/host"
)

func TestAppArmorSparesContainersWhosePrivilegesItWouldUndo(t *testing.T) {
	for _, c := range []struct {
		host.Isolation
		want string
	}{
		{host.Isolation{}, "default"},
		{host.Isolation{Add: []string{"NET_ADMIN"}, AnySyscall: true, Setuid: true, HostNetwork: true}, "default"},
		{host.Isolation{Privileged: true}, ""},
		{host.Isolation{Add: []string{"SYS_ADMIN"}}, ""},
		{host.Isolation{Add: []string{"ALL"}}, ""},
		{host.Isolation{HostPID: true}, ""},
	} {
		spec := &specs.Spec{Process: &specs.Process{}}
		if err := withAppArmor(c.Isolation, func() string { return "default" })(t.Context(), nil, nil, spec); err != nil {
			t.Fatal(err)
		}
		if got := spec.Process.ApparmorProfile; got != c.want {
			t.Errorf("with %+v, the profile is %q, want %q", c.Isolation, got, c.want)
		}
	}
}
