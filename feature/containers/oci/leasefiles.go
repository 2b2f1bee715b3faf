package oci

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/kinds/host"
)

// A peer and the guard of a pod talk through files in [LeaseDir]. Either may be of an earlier release, so the deadline file holds
// just one number, and the other files are optional.

// deadlineFile returns the file with the end of a pod's lease. The peer writes it.
func deadlineFile(namespace, podID string) string { return filepath.Join(LeaseDir(namespace), podID) }

// tenureFile returns the file with the tenure of a lease, after the last deadline that it is true for. The peer writes it.
func tenureFile(file string) string { return file + ".tenure" }

// freezesFile returns the file with a pod's [Freezes]. A guard that can freeze writes it at its start.
func freezesFile(file string) string { return file + ".freezes" }

// killedFile returns the file that a guard writes when it kills. Its modification time is
// the time of the kill.
func killedFile(file string) string { return file + ".killed" }

// readDeadline returns the deadline and the tenure of a lease. Both are zero after an error.
func readDeadline(file string) (until time.Duration, tenure uint64, err error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return 0, 0, err
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(raw)), 10, 64)
	if err != nil {
		return 0, 0, err
	}

	var covered int64
	raw, _ = os.ReadFile(tenureFile(file))
	if _, err := fmt.Sscan(string(raw), &covered, &tenure); err != nil || covered < n { // a peer of an earlier release has renewed it
		tenure = 0
	}
	return time.Duration(n), tenure, nil
}

// writeDeadline writes the tenure first, so that a guard never takes a new deadline for one of the old tenure.
func writeDeadline(file string, l host.Lease) error {
	err := errors.Join(
		replaceFile(tenureFile(file), fmt.Appendf(nil, "%d %d", int64(l.Until), l.Tenure)), // after an error, it covers no new deadline
		replaceFile(file, strconv.AppendInt(nil, int64(l.Until), 10)),
	)
	if err != nil {
		return fmt.Errorf("note a lease's end: %w", err)
	}
	return nil
}

// Freezes describes how the guard of a pod has frozen it because its lease had run out. The times are readings of [BootTime].
type Freezes struct {
	Count int
	// Began and Ended are those of the last freeze. Ended is zero while it lasts.
	Began, Ended time.Duration
	// Tenure is that of the lease that ran out then.
	Tenure uint64
}

// IsFrozen reports whether the pod is frozen.
func (f Freezes) IsFrozen() bool { return f.Count > 0 && f.Ended == 0 }

// FrozenAfter reports whether the pod has been frozen at any time after the given one.
func (f Freezes) FrozenAfter(at time.Duration) bool { return f.IsFrozen() || f.Ended > at }

func readFreezes(file string) (f Freezes) {
	if raw, err := os.ReadFile(freezesFile(file)); err == nil {
		_ = json.Unmarshal(raw, &f) // the file is replaced atomically
	}
	return f
}

func writeFreezes(file string, f Freezes) error {
	raw, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return replaceFile(freezesFile(file), raw)
}

// replaceFile replaces a file atomically, so that a reader gets the old content or the new one. It does not sync.
func replaceFile(file string, content []byte) error {
	if err := os.WriteFile(file+".next", content, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".next", file)
}
