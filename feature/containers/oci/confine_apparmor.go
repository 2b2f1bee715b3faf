package oci

import (
	"context"
	"slices"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"

	"starling.dev/starling/kinds/host"
)

// withAppArmor returns the option that gives a container the AppArmor profile that profile names. If profile is nil or
// returns "", the container gets none.
func withAppArmor(i host.Isolation, profile func() string) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		if profile != nil && !exemptFromAppArmor(i) {
			s.Process.ApparmorProfile = profile()
		}
		return nil
	}
}

// exemptFromAppArmor reports whether a container was granted something that the profile would take away again: mounting
// file systems, or inspecting and signalling the machine's processes.
func exemptFromAppArmor(i host.Isolation) bool {
	mounts := slices.Contains(i.Add, "SYS_ADMIN") || slices.Contains(i.Add, "ALL")
	return i.Privileged || mounts || i.HostPID
}
