package stall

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

// Reading describes the stalls of a cgroup.
type Reading struct {
	Recent float64       // the share of about the last 10 seconds, from 0 to 1
	Total  time.Duration // since the cgroup was created
}

// Read returns the stalls of a cgroup, such as "/starling". It fails if that doesn't exist, or the kernel keeps no such figures.
func Read(cgroup string, resource Resource) (Reading, error) {
	name := string(resource) + ".pressure"
	text, err := os.ReadFile(filepath.Join("/sys/fs/cgroup", cgroup, name))
	if err != nil {
		text, err = os.ReadFile(filepath.Join("/sys/fs/cgroup/unified", cgroup, name)) // beside the controllers of cgroup v1
	}
	if err != nil {
		return Reading{}, err
	}
	return parse(string(text))
}

func parse(text string) (Reading, error) {
	var percent, longer float64
	var microseconds int64
	_, line, _ := strings.Cut(text, "\n")
	if _, err := fmt.Sscanf(line, "full avg10=%f avg60=%f avg300=%f total=%d", &percent, &longer, &longer, &microseconds); err != nil {
		return Reading{}, fmt.Errorf("parse the stalls %q: %w", text, err)
	}
	return Reading{Recent: percent / 100, Total: time.Duration(microseconds) * time.Microsecond}, nil
}

// IsMeasured reports whether the kernel measures stalls. That of Raspberry Pi OS does only on request.
func IsMeasured() bool {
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
	cpu, _ := Read(own, CPU) // zero on a kernel without these figures
	memory, _ := Read(own, Memory)
	return cpu.Recent+memory.Recent >= 0.25
}
