package kernel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Resource is what processes wait for.
type Resource string

// The resources.
const (
	CPU    Resource = "cpu"
	Memory Resource = "memory"
	Disk   Resource = "io"
)

// Stall describes the stalls of a cgroup.
type Stall struct {
	Recent float64       // the share of about the last 10 seconds, from 0 to 1
	Total  time.Duration // since the cgroup was created
}

// ReadStall returns the stalls of a cgroup, such as "/starling". It fails if that doesn't exist, or the kernel keeps no such figures.
func ReadStall(cgroup string, resource Resource) (Stall, error) {
	name := string(resource) + ".pressure"
	text, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", cgroup, name))
	if err != nil {
		text, err = os.ReadFile(filepath.Join("/sys/fs/cgroup/unified", cgroup, name)) // beside the controllers of cgroup v1
	}
	if err != nil {
		return Stall{}, err
	}
	return parse(string(text))
}

func parse(text string) (Stall, error) {
	var percent, longer float64
	var microseconds int64
	_, line, _ := strings.Cut(text, "\n")
	if _, err := fmt.Sscanf(line, "full avg10=%f avg60=%f avg300=%f total=%d", &percent, &longer, &longer, &microseconds); err != nil {
		return Stall{}, fmt.Errorf("parse the stalls %q: %w", text, err)
	}
	return Stall{Recent: percent / 100, Total: time.Duration(microseconds) * time.Microsecond}, nil
}

// MeasuresStalls reports whether the kernel measures stalls. That of Raspberry Pi OS does only on request.
func MeasuresStalls() bool {
	_, err := os.ReadFile("/proc/pressure/memory")
	return err == nil
}

// IsStarved reports whether the cgroup of this process has recently waited for the processor or for memory a quarter of the time.
// A process that hangs waits for neither.
func IsStarved() bool {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it, nothing is known
	_, own, found := strings.Cut("\n"+string(groups), "\n0::")
	if !found {
		return false
	}

	own, _, _ = strings.Cut(own, "\n")
	cpu, _ := ReadStall(own, CPU) // zero on a kernel without these figures
	memory, _ := ReadStall(own, Memory)
	return cpu.Recent+memory.Recent >= 0.25
}
