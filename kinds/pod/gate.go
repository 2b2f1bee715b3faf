package pod

import (
	"fmt"
	"strings"
	"time"

	"starling.dev/starling/api"
)

// Health is the last report of this machine's probes about one run of a container.
type Health struct {
	// Generation identifies the run; see [Generation].
	Generation string
	Report
	// Undecided is how long the probes may take, if they have neither passed nor failed yet. The report is empty then.
	// Only the machine knows that time for a check that the image declares.
	Undecided time.Duration
	// Passed is the [ProbesID] of the container's probes, once each of them has passed in this run. Until then it is empty.
	Passed string
	// Opening is set only in the report on [AllPorts].
	Opening OpeningReport
}

// Prober is the part of the core's view that has the reports of probes. They are local to the
// machine. Only the outputs of the step ready are replicated.
type Prober interface {
	// Health returns the last report on a container of the object with this identity.
	Health(id, container string) (Health, bool)
}

// Generation identifies one run of a container. It changes with each start.
func Generation(status api.Fields, container string) string {
	c := containerStatuses(status).Get(container)
	return generation(c.ID(), c.PID())
}

func generation(id string, pid int64) string { return fmt.Sprintf("%s %d", id, pid) }

// gates are the probes that determine a pod's readiness.
var gates = []string{ProbeStartup, ProbeReadiness}

// mentions reports whether any path contains the part. It is a fast check, since most pods have no
// host port.
func mentions(f api.Fields, part string) bool {
	for path := range f {
		if strings.Contains(path, part) {
			return true
		}
	}
	return false
}

// FailedExit returns a container that exited with a code other than 0 and is not restarted.
func FailedExit(status api.Fields) (container string, code int64) {
	for name, c := range containerStatuses(status).All() {
		if code := c.Exit(); code != 0 {
			return name, code
		}
	}
	return "", 0
}
