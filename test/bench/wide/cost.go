package wide

import (
	"fmt"
	"os"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// cost is what one run takes.
type cost struct {
	wall time.Duration
	// caller and servers are processor times: of the command or the client, and of the peers and the dashboard.
	caller, servers time.Duration
	// memory and serverMemory are peaks of resident bytes: of the command, and of the largest server.
	memory, serverMemory uint64
}

func (c cost) cpu() time.Duration { return c.caller + c.servers }

// meanOf returns the mean of the times, and the highest peaks.
func meanOf(costs []cost) (mean cost) {
	n := time.Duration(len(costs))
	for _, c := range costs {
		mean.wall += c.wall / n
		mean.caller += c.caller / n
		mean.servers += c.servers / n
		mean.memory = max(mean.memory, c.memory)
		mean.serverMemory = max(mean.serverMemory, c.serverMemory)
	}
	return mean
}

// cpuTime returns the processor time of processes, including their ended threads. A process that has ended counts as 0.
func cpuTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		var used unix.Timespec
		clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) computes it
		if unix.ClockGettime(clock, &used) == nil {
			sum += time.Duration(used.Nano())
		}
	}
	return sum
}

// resetPeaks makes [peakMemory] begin at the current use.
func resetPeaks(pids ...int) {
	for _, pid := range pids {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0) // if a server has ended, its probes fail
	}
}

// peakMemory returns the most resident bytes that one of the processes has had.
func peakMemory(pids ...int) (peak uint64) {
	for _, pid := range pids {
		process, err := procfs.NewProc(pid)
		if err != nil {
			continue
		}
		status, _ := process.NewStatus() // zero if it has just ended
		peak = max(peak, status.VmHWM)
	}
	return peak
}
