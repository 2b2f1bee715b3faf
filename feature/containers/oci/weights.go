package oci

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strconv"

	"github.com/containerd/cgroups/v3"

	"starling.dev/starling/kinds/host"
)

// leastCPU is the least that a pod or a container weighs, in thousandths of a core. So one without a reservation still answers its
// probes on a full machine, and takes little from those that have one.
const leastCPU = 50

// cpuWeights holds the reservations of one pod's containers, in thousandths of a core, by name.
//
// The kernel weighs a cgroup only against its siblings. The OCI runtime sets the weight of a generation, which has none. So the peer
// sets those of the two cgroups above it: the container's within its pod, and the pod's on the machine.
type cpuWeights map[string]int64

func weightsOfSpecs(specs []host.ContainerSpec) cpuWeights {
	weights := cpuWeights{}
	for _, spec := range specs {
		weights[spec.Name] = givenTo(spec).reservation().CPU
	}
	return weights
}

// apply writes the weights of a pod's cgroup and of its containers. It skips cgroups that don't exist or lack the controller.
func (w cpuWeights) apply(podCgroup string) error {
	var sum int64
	var errs []error
	for container, cpu := range w {
		sum += cpu
		errs = append(errs, setWeight(path.Join(podCgroup, container), cpu))
	}
	return errors.Join(append(errs, setWeight(podCgroup, sum))...)
}

func setWeight(cgroup string, cpu int64) error {
	unified := cgroups.Mode() == cgroups.Unified
	name, weight := weightSetting(cpu, unified)
	file, err := os.OpenFile(controlPath(cgroupRoot, cgroup, name, unified), os.O_WRONLY, 0)
	if err == nil {
		_, err = file.WriteString(strconv.FormatInt(weight, 10))
		err = errors.Join(err, file.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set the processor's weight: %w", err)
	}
	return nil
}

// weightSetting returns a cgroup's file and its value for a reservation. One core has the kernel's default weight.
func weightSetting(cpu int64, unified bool) (file string, weight int64) {
	cpu = max(cpu, leastCPU)
	if unified {
		return "cpu.weight", min(cpu/10, 10_000)
	}
	return "cpu.shares", min(cpu*1024/1000, 1<<18)
}
