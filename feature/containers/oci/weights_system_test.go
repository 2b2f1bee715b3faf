//go:build system

package oci

import (
	"fmt"
	"testing"

	"github.com/containerd/cgroups/v3"
)

// wantWeights checks the weights of cgroups, by their paths below the pod's.
func (f *fixture) wantWeights(want map[string]int64) {
	f.t.Helper()
	unified := cgroups.Mode() == cgroups.Unified
	for below, cpu := range want {
		file, weight := weightSetting(cpu, unified)
		path := controlPath(cgroupRoot, podCgroup(f.cfg.Namespace, f.pod.ID)+below, file, unified)
		if got, err := readKernelFile(path); got != fmt.Sprintln(weight) {
			f.t.Errorf("%s is %q, want %d (%v)", path, got, weight, err)
		}
	}
}

func TestPodsAndContainersWeighAsMuchAsTheyReserve(t *testing.T) {
	f := newFixture(t)
	large, small, free := app("wait"), app("wait"), app("wait")
	large.Name, large.CPU = "large", 1200
	small.Name, small.CPU = "small", 300
	f.ensure(large, small, free)
	f.wantWeights(map[string]int64{"/": 1500, "/large": 1200, "/small": 300, "/app": 0})

	f.ensure(free)
	f.wantWeights(map[string]int64{"/": 0})
}

func TestALowerReservationNeedsNoRestartAndOutlivesThePeer(t *testing.T) {
	f, spec := newFixture(t), app()
	spec.CPU, spec.Memory = 1000, 4<<30
	before := f.ensure(spec)[0]

	spec.ReservedCPU, spec.ReservedMemory = 100, 64<<20
	if after := f.ensure(spec)[0]; after != before {
		t.Errorf("%+v has become %+v", before, after)
	}
	all, err := f.again().Reservations(f.ctx)
	if got := all[f.pod.ID]; err != nil || got.CPU != 100 || got.Memory != 64<<20 {
		t.Errorf("the next peer finds %+v, %v", got, err)
	}
}
