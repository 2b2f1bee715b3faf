package checks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
)

// Container is a running container of this machine.
type Container struct {
	Pod api.Key
	// Owner is the object whose spec a person edits: the pod's parent, or the pod.
	Owner string
	// ID changes at each restart.
	Name, ID string
	Started  time.Time
	// Restarts counts its restarts after an exit or a failure.
	Restarts int64
	// CPU (thousandths of a core) and Memory (bytes) are its limits; 0 means no limit.
	CPU, Memory int64
	// Alone says that its pod runs no other container, and Batch that it is meant to end.
	Alone, Batch bool
	// Job says that it does the work of a job, and is no helper. Init says that it has the role init.
	Job, Init bool
	Mounts    []pod.VolumeMount

	// Counters and Program fail if the container has ended. Program also fails if a sandbox hides the process.
	Counters func() (Counters, error)
	Program  func() (Program, error)
	// Overran returns when its last stop ended with SIGKILL, and the grace that it had. The time is zero if that did not happen.
	Overran func() (time.Time, time.Duration)
	// LayerDir returns the directory with the files that it has written outside of its mounts, or "".
	LayerDir func() string

	Setup pod.Setup
	// WorkDir is the field workdir of its spec, or "".
	WorkDir string
	// Output calls each for the recent lines after a mark, and returns the next mark.
	Output func(after LogMark, each func(at time.Time, text string)) LogMark
	// Mask removes the values of secrets from a line. It returns false if the line must be withheld.
	Mask func(line string) (string, bool)
	// Values returns the variables that refer to configs and secrets, with their values.
	Values func() map[string]string
	// OpenedFiles returns the small files of a mounted secret that a program has opened, by relative name. It may be nil.
	OpenedFiles func(pod.Mount) map[string]string
	// Inside is nil if a sandbox hides the container's processes and mounts.
	Inside Inside
	// Overflows counts the connections that found a full accept queue in its pod. At most one container of a pod has it.
	Overflows func() uint64
	// Dialing is set for the container that has Overflows.
	Dialing Dialing
}

// Inside has methods of oci.Running, which explains them.
type Inside interface {
	Descriptors() Descriptors
	Tmpfs(path string) Space
	Hidden(path string) []string
	Overridden(path string) []string
	Programs() []string
}

// Counters has the fields of oci.Counters, which explains them.
type Counters struct {
	OOMKills                uint64
	AtMemoryLimit           bool
	Throttled               time.Duration
	FailedForks             uint64
	Processes, MaxProcesses int64
	Frozen                  bool
	Unreclaimable, Refaults uint64
}

// Program has the fields of oci.Program, which explains them.
type Program struct {
	PID            int
	Stopped        bool
	UID            uint32
	Groups         []uint32
	OverridesModes bool
}

// field returns the path of one of the container's fields in the spec.
func (c Container) field(name string) string {
	return api.Child("spec.containers", c.Name) + "." + name
}

// edit returns a remedy that recommends an edit of the spec. The text has one %s, where the command belongs. In it, {} stands
// for the container's path in the spec.
func (c Container) edit(text string) finding.Remedy {
	return finding.Run(strings.ReplaceAll(text, "{}", api.Child("spec.containers", c.Name)), "peer edit "+c.Owner)
}

// variables returns the names of the container's variables, sorted.
func (c Container) variables() []string { return slices.Sorted(maps.Keys(c.Setup.Env)) }

// report completes a finding about the container. Its sentence continues "container NAME".
func (c Container) report(f finding.Finding) *apiv1.Finding {
	figures := map[string]string{"container": c.Name}
	maps.Copy(figures, f.Figures)
	f.Object, f.Figures = c.Pod, figures
	f.Sentence = fmt.Sprintf("container %s %s", c.Name, f.Sentence)
	return observe.ForDoctor(f)
}
