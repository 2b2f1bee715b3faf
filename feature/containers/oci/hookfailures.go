package oci

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/fsync"
)

// keptHookFailures bounds the failures that a machine remembers.
const keptHookFailures = 256

// HookFailure is a failure of a hook that did not hold up its pod, so no step reports it.
type HookFailure struct {
	HookPlace
	Hook string `json:"hook"`
	// Problem continues the hook's name, as in "exited with code 1". It quotes nothing of the container.
	Problem string    `json:"problem"`
	At      time.Time `json:"at"`
}

// HookPlace identifies the hooks of one container and moment. It uses the pod's name, which a successor may reuse.
type HookPlace struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Container string `json:"container"`
	Moment    string `json:"moment"` // postStart or preStop
}

// HookFailures returns the failure of each place whose hooks have not succeeded since, the latest last. It includes removed pods.
func (r *Runtime) HookFailures() []HookFailure { return r.hookFailures.all() }

// hookFailures keeps failures in a file, since a preStop hook may fail as its machine shuts down.
type hookFailures struct {
	file string
	mu   sync.Mutex // serializes the changes of the file
}

func hookFailuresFile(cfg Config) string { return filepath.Join(cfg.StateDir, "hook-failures.json") }

func (h *hookFailures) all() (list []HookFailure) {
	text, _ := os.ReadFile(h.file) // most machines have none
	_ = json.Unmarshal(text, &list)
	return list
}

// note records how the hooks of a place have ended. failure is nil after a success.
func (h *hookFailures) note(place HookPlace, failure *hookFailure) error {
	h.mu.Lock()
	defer h.mu.Unlock()

	list := h.all()
	before := len(list)
	list = slices.DeleteFunc(list, func(old HookFailure) bool { return old.HookPlace == place })
	if failure != nil {
		list = append(list, HookFailure{HookPlace: place, Hook: failure.hook, Problem: failure.problem, At: now()})
	} else if len(list) == before {
		return nil
	}

	text, _ := json.Marshal(list[max(len(list)-keptHookFailures, 0):]) // plain data
	return fsync.Replace(h.file, text)
}
