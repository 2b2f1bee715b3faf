package oci

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"starling.dev/starling/oci/imagestore"
)

// Image is the former name of [imagestore.Image].
//
// Deprecated: Use [imagestore.Image].
type Image = imagestore.Image

// Images is the former name of [imagestore.Store].
//
// Deprecated: Use [imagestore.Store].
type Images = imagestore.Store

// Need is the former name of [imagestore.Need].
//
// Deprecated: Use [imagestore.Need].
type Need = imagestore.Need

// Needed is the former name of [imagestore.Needed].
//
// Deprecated: Use [imagestore.Needed].
type Needed = imagestore.Needed

// ListenOverflows returns one of the container's TCP counters.
//
// Deprecated: Use [Running.TCPCounters].
func (c Running) ListenOverflows() uint64 { return c.TCPCounters().ListenOverflows }

// RepeatedSYNs returns one of the container's TCP counters.
//
// Deprecated: Use [Running.TCPCounters].
func (c Running) RepeatedSYNs() uint64 { return c.TCPCounters().RepeatedSYNs }

// Programs returns the names of the container's first processes without its reaper, sorted and each once.
//
// Deprecated: No finding depends on the names of programs.
func (c Running) Programs() (names []string) {
	for _, pid := range c.processes() {
		name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
		if err == nil && (!c.Reaper || int(pid) != c.PID) {
			names = append(names, strings.TrimSpace(string(name)))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
