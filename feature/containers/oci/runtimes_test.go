//go:build system

package oci

import (
	"slices"
	"strings"
	"testing"

	"github.com/containerd/cgroups/v3"

	"starling.dev/starling/kinds/host"
)

func TestCrunAcceptsTheSpec(t *testing.T) {
	if !slices.Contains(Runtimes(), "crun") {
		t.Skip("needs the package crun")
	}
	f := newFixture(t)
	spec := app("wait")
	spec.Runtime = "crun"

	_, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec})
	// crun doesn't support hybrid cgroups. It says so only after it has checked the spec.
	if err != nil && (cgroups.Mode() != cgroups.Hybrid || !strings.Contains(err.Error(), "hybrid mode")) {
		t.Error(err)
	}
}
