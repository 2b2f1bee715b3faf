package versus

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// peerCost holds the medians of several peers' processor time and received packets, during some seconds.
type peerCost struct{ seconds, milliseconds, packets float64 }

// costOf measures peers while a function runs.
func costOf(peers []int, do func() error) (peerCost, error) {
	used, received := make([]float64, len(peers)), make([]float64, len(peers))
	add := func(sign float64) {
		for i, pid := range peers {
			used[i] += sign * 1000 * cpuTime(pid).Seconds()
			received[i] += sign * packets(pid)
		}
	}

	began := time.Now()
	add(-1)
	err := do()
	add(1)
	return peerCost{time.Since(began).Seconds(), median(used), median(received)}, err
}

// countSyncs returns how often a process syncs a file while a function runs.
func countSyncs(ctx context.Context, pid int, do func() error) (float64, error) {
	var summary strings.Builder
	strace := exec.CommandContext(ctx, "strace", "-q", "-f", "-c", "-U", "name,calls", "-e", "fsync,fdatasync,msync", "-p", strconv.Itoa(pid))
	strace.Stderr = &summary
	if err := strace.Start(); err != nil {
		return 0, fmt.Errorf("count syncs: %w", err)
	}

	err := until(ctx, "strace is attached", func() bool { return number(read("/proc/%d/status", pid), "TracerPid:", 1) != 0 })
	if err == nil {
		err = do()
	}
	_ = strace.Process.Signal(os.Interrupt)
	_ = strace.Wait() // it reports that signal

	syncs := number(summary.String(), "total", 1)
	if err == nil && syncs == 0 {
		err = fmt.Errorf("strace counted no syncs: %s", summary.String())
	}
	return syncs, err
}
