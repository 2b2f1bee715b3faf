package oci

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	containerd "github.com/containerd/containerd/v2/client"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Labels on containerd containers. They are a stable format, because a newer peer adopts
// the containers of an older one.
const (
	labelPod        = "starling.dev/pod"        // the pod's ID
	labelNamespace  = "starling.dev/namespace"  // the pod's namespace
	labelPodName    = "starling.dev/name"       // the pod's name
	labelContainer  = "starling.dev/container"  // the container's name in the pod
	labelGeneration = "starling.dev/generation" // decimal, from 1
	labelSpec       = "starling.dev/spec"       // specHash
	labelDigest     = "starling.dev/digest"     // the image's digest
	labelRestarts   = "starling.dev/restarts"   // decimal
	labelFailures   = "starling.dev/failures"   // decimal
	labelStop       = "starling.dev/stop"       // JSON of stopLabel
	labelGiven      = "starling.dev/given"      // JSON of givenLabel
	labelStarted    = "starling.dev/started"    // RFC 3339, set once it runs
	labelStopping   = "starling.dev/stopping"   // set before we stop it
	labelCondemned  = "starling.dev/condemned"  // set with labelStopping if it is replaced for a fault of its own
	labelSignalled  = "starling.dev/signalled"  // a duration, see record.Signalled; set if the grace outlasts an attempt to stop it
	labelFlaw       = "starling.dev/flaw"       // why its program will probably not run, if that is known
	labelExit       = "starling.dev/exit"       // JSON of exitLabel, set once settled
	labelSuspended  = "starling.dev/suspended"  // JSON of suspendedLabel, set from before it is suspended until it runs again
	labelShim       = "starling.dev/shim"       // the group whose shim it shares, if any
	labelStalled    = "starling.dev/stalled"    // RFC 3339, set before it is killed for a stall of the pods
	labelFirstPID   = "starling.dev/first-pid"  // decimal, set when it is first suspended

	labelPostStart       = "starling.dev/post-start"        // JSON of a list of host.Hook, if it has any
	labelPostStartDue    = "starling.dev/post-start-due"    // set until those have succeeded
	labelPostStartPassed = "starling.dev/post-start-passed" // the last specHash with which they have succeeded before, if any
	labelPreStop         = "starling.dev/pre-stop"          // like labelPostStart; removed once they have run for its last stop
	labelPreStopBegan    = "starling.dev/pre-stop-began"    // a duration, see record.PreStopBegan
)

// phase is the state of a generation's task.
type phase int

const (
	phaseNone    phase = iota // no task: never created, settled, or lost with the machine
	phaseCreated              // created, but its program is not executed yet
	phaseRunning
	phaseStopped // ended, not settled yet
	phaseUnknown // its shim does not answer
)

// record is one generation of one container, as stored in containerd.
type record struct {
	ID           string
	PodID        string
	PodNamespace string
	PodName      string
	Container    string
	Generation   uint64
	SpecHash     string
	Digest       string
	Shim         string // see labelShim
	Restarts     uint32
	Failures     uint32 // the restarts that count against a limit
	Stop         host.StopSpec
	ImageSignal  string
	Given        givenLabel
	Started      time.Time // zero if no start was recorded
	Stopping     bool
	Condemned    bool
	Overran      bool          // it was killed at the end of its grace; no label stores that
	Signalled    time.Duration // the [BootTime] at which it got its stop signal, or 0
	Exit         *exitLabel
	Flaw         string // see labelFlaw
	Suspended    *suspendedLabel
	// FirstPID stays in the status of a container that has been suspended, so that a resumption is no change to the cluster.
	FirstPID uint32

	PostStart, PreStop []host.Hook
	PostStartDue       bool
	PostStartPassed    string        // see labelPostStartPassed
	PreStopBegan       time.Duration // the [BootTime] at which its hooks first began, or 0
	KillBy             time.Duration // the [BootTime] by which a shutdown needs its end, or 0; no label stores that

	Phase phase
	PID   uint32
	// Stale means that it runs in a network namespace that is no longer the pod's.
	Stale bool
}

// exitLabel is a settled exit.
type exitLabel struct {
	Code uint32    `json:"code"`
	Lost bool      `json:"lost,omitempty"` // nothing saw the container end, and Code is lostCode
	OOM  bool      `json:"oom,omitempty"`
	Disk bool      `json:"disk,omitempty"` // it was killed for exceeding its disk limit
	At   time.Time `json:"at"`
	// Stalled is set with OOM if the peer has killed it, because the pods stalled.
	Stalled bool `json:"stalled,omitempty"`
	// Unleased is set if the guard has killed it, because the pod's lease had ended.
	Unleased bool `json:"unleased,omitempty"`
}

// stopLabel stores how to stop a container, for a peer that no longer knows its spec.
type stopLabel struct {
	Signal string `json:"signal"`
	Grace  string `json:"grace"`
	Last   bool   `json:"last,omitempty"`
}

// givenLabel stores the container's limits; 0 means no limit.
type givenLabel struct {
	CPU    int64 `json:"cpu,omitempty"`    // thousandths of a core
	Memory int64 `json:"memory,omitempty"` // bytes
	Disk   int64 `json:"disk,omitempty"`   // bytes
	// These are 0 if the whole limit is reserved.
	ReservedCPU    int64 `json:"reservedCPU,omitempty"`
	ReservedMemory int64 `json:"reservedMemory,omitempty"`
}

func givenTo(s host.ContainerSpec) givenLabel {
	return givenLabel{CPU: s.CPU, Memory: s.Memory, Disk: s.Disk, ReservedCPU: s.ReservedCPU, ReservedMemory: s.ReservedMemory}
}

func (g givenLabel) reservation() lifecycle.Reservation {
	return lifecycle.Reservation{CPU: cmp.Or(g.ReservedCPU, g.CPU), Memory: cmp.Or(g.ReservedMemory, g.Memory)}
}

// labels returns everything that a later peer must know about the record. Marshalling these
// plain structs can't fail.
func (r record) labels() map[string]string {
	stop, _ := json.Marshal(stopLabel{r.Stop.Signal, r.Stop.Grace.String(), r.Stop.Last})
	given, _ := json.Marshal(r.Given)
	labels := map[string]string{
		labelPod:        r.PodID,
		labelNamespace:  r.PodNamespace,
		labelPodName:    r.PodName,
		labelContainer:  r.Container,
		labelGeneration: strconv.FormatUint(r.Generation, 10),
		labelSpec:       r.SpecHash,
		labelDigest:     r.Digest,
		labelShim:       r.Shim,
		labelRestarts:   strconv.FormatUint(uint64(r.Restarts), 10),
		labelFailures:   strconv.FormatUint(uint64(r.Failures), 10),
		labelStop:       string(stop),
		labelGiven:      string(given),
	}

	for label, hooks := range map[string][]host.Hook{labelPostStart: r.PostStart, labelPreStop: r.PreStop} {
		if len(hooks) > 0 {
			text, _ := json.Marshal(hooks)
			labels[label] = string(text)
		}
	}
	if r.PostStartDue {
		labels[labelPostStartDue] = "true"
	}
	if r.PostStartPassed != "" {
		labels[labelPostStartPassed] = r.PostStartPassed
	}
	return labels
}

// parseRecord parses a container's labels. ok is false if the container is not one of ours.
func parseRecord(id string, labels map[string]string) (r record, ok bool) {
	generation, err := strconv.ParseUint(labels[labelGeneration], 10, 64)
	if err != nil || labels[labelPod] == "" || labels[labelContainer] == "" {
		return record{}, false
	}
	restarts, _ := strconv.ParseUint(labels[labelRestarts], 10, 32)
	failures, _ := strconv.ParseUint(labels[labelFailures], 10, 32)
	r = record{
		ID:           id,
		PodID:        labels[labelPod],
		PodNamespace: labels[labelNamespace],
		PodName:      labels[labelPodName],
		Container:    labels[labelContainer],
		Generation:   generation,
		SpecHash:     labels[labelSpec],
		Digest:       labels[labelDigest],
		Shim:         labels[labelShim],
		Restarts:     uint32(restarts),
		Failures:     uint32(failures),
		ImageSignal:  labels[containerd.StopSignalLabel],
		Stopping:     labels[labelStopping] != "",
		Condemned:    labels[labelCondemned] != "",
		Flaw:         labels[labelFlaw],
	}
	var stop stopLabel
	if json.Unmarshal([]byte(labels[labelStop]), &stop) == nil {
		r.Stop.Signal, r.Stop.Last = stop.Signal, stop.Last
		r.Stop.Grace, _ = time.ParseDuration(stop.Grace)
	}
	_ = json.Unmarshal([]byte(labels[labelGiven]), &r.Given) // an older peer did not write it
	r.Started, _ = time.Parse(time.RFC3339Nano, labels[labelStarted])
	r.Signalled, _ = time.ParseDuration(labels[labelSignalled])
	var exit exitLabel
	if json.Unmarshal([]byte(labels[labelExit]), &exit) == nil {
		r.Exit = &exit
	}

	var suspended suspendedLabel
	if json.Unmarshal([]byte(labels[labelSuspended]), &suspended) == nil {
		r.Suspended = &suspended
	}
	firstPID, _ := strconv.ParseUint(labels[labelFirstPID], 10, 32)
	r.FirstPID = uint32(firstPID)

	_ = json.Unmarshal([]byte(labels[labelPostStart]), &r.PostStart) // most have none
	_ = json.Unmarshal([]byte(labels[labelPreStop]), &r.PreStop)
	r.PostStartDue = labels[labelPostStartDue] != ""
	r.PostStartPassed = labels[labelPostStartPassed]
	r.PreStopBegan, _ = time.ParseDuration(labels[labelPreStopBegan])
	return r, true
}

// cgroup returns the path of the generation's cgroup. Each generation has its own, because
// a successor is created while its predecessor runs. The top is the peer's namespace, so
// that two peers of a lab don't conflict if they briefly have the same pod.
func (r record) cgroup(namespace string) string {
	return fmt.Sprintf("%s/%s/%d", podCgroup(namespace, r.PodID), r.Container, r.Generation)
}

// podCgroup returns the path of the cgroup that contains all cgroups of a pod.
func podCgroup(namespace, podID string) string { return "/" + namespace + "/" + podID }

// containerID returns the name of a generation in containerd. It is readable, and shorter
// than containerd's limit of 76 bytes.
func containerID(podID, container string, generation uint64) string {
	const longest = 40
	if len(container) > longest {
		sum := sha256.Sum256([]byte(container))
		container = container[:longest-9] + "-" + hex.EncodeToString(sum[:4])
	}
	return fmt.Sprintf("%s-%s-%d", shortID(podID), container, generation)
}

// shortID returns the part of a pod's ID that is used in names and messages.
func shortID(podID string) string { return podID[:min(12, len(podID))] }
