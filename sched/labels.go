package sched

import (
	"fmt"
	"maps"
	"slices"
)

// LabelHostname is a label that every machine has. Its value is the machine's name, unless the machine sets another.
const LabelHostname = "node.hostname"

// LabelArch is a label that every machine has once it has reported its processor. Its value is as in an image's platform: amd64, arm64.
// A machine that emulates another processor may set that instead.
const LabelArch = "node.arch"

// LabelFence is a label that every machine has, with the value true. Peers that know no forks don't see it, so they neither place nor
// admit a pod that requires it. It has the project's own prefix, since people may already use any plain name.
const LabelFence = "starling.dev/fence"

// Label returns the value of one of the machine's labels.
func (m Machine) Label(name string) (value string, ok bool) {
	if name == LabelFence {
		return "true", true
	}
	value, ok = m.Labels[name]
	if !ok && name == LabelHostname {
		return m.Name, true
	}
	return value, ok
}

// Mismatch returns why the machine's labels don't suit a pod, or "". It must have each value of require, and none of exclude.
func (m Machine) Mismatch(require map[string]string, exclude map[string][]string) string {
	for _, k := range slices.Sorted(maps.Keys(require)) {
		want := require[k]
		switch have, ok := m.Label(k); {
		case !ok:
			return fmt.Sprintf("has no label %s (needs %s=%s)", k, k, want)
		case have != want:
			return fmt.Sprintf("has %s=%s (needs %s=%s)", k, have, k, want)
		}
	}

	for _, k := range slices.Sorted(maps.Keys(exclude)) {
		if have, ok := m.Label(k); ok && slices.Contains(exclude[k], have) {
			return fmt.Sprintf("has %s=%s, which the pod excludes", k, have)
		}
	}
	return ""
}
