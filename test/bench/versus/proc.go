package versus

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// processes returns the command lines of all processes, by their IDs. It omits the kernel's threads.
func processes() map[int][]string {
	found := map[int][]string{}
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if line := read("/proc/%d/cmdline", pid); line != "" {
			found[pid] = strings.Split(line, "\x00")
		}
	}
	return found
}

// read returns the content of a file, or "" if it can't be read, as when its process has ended.
func read(format string, args ...any) string {
	raw, _ := os.ReadFile(fmt.Sprintf(format, args...))
	return string(raw)
}

// parent returns the ID of a process's parent.
func parent(pid int) int { return int(number(read("/proc/%d/status", pid), "PPid:", 1)) }

// number returns a column of the line that begins with a word, or 0. The word is column 0.
func number(text, word string, column int) float64 {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) > column && fields[0] == word {
			n, _ := strconv.ParseFloat(fields[column], 64)
			return n
		}
	}
	return 0
}

// megabytes returns the proportional set size of processes, in MiB.
func megabytes(pids ...int) (sum float64) {
	for _, pid := range pids {
		sum += number(read("/proc/%d/smaps_rollup", pid), "Pss:", 1) / 1024
	}
	return sum
}

// cpuTime returns the processor time of the threads that processes have now.
func cpuTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
		for _, file := range threads {
			first, _, _ := strings.Cut(read("%s", file), " ")
			nanoseconds, _ := strconv.ParseInt(first, 10, 64)
			sum += time.Duration(nanoseconds)
		}
	}
	return sum
}

// counter returns the sum of a line, such as "syscr:", in a file of each thread that processes have now.
func counter(file, line string, pids ...int) (sum float64) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/%s", pid, file))
		for _, path := range threads {
			sum += number(read("%s", path), line, 1)
		}
	}
	return sum
}

// busySeconds returns the processor time of the whole computer since its start.
func busySeconds() (sum float64) {
	const ticksPerSecond = 100
	stat := read("/proc/stat")
	for _, column := range []int{1, 2, 3, 6, 7} { // user, nice, system, irq, softirq
		sum += number(stat, "cpu", column) / ticksPerSecond
	}
	return sum
}

// packets returns the number of packets that the machine of a lab's peer has received from its LAN.
func packets(pid int) float64 { return number(read("/proc/%d/net/dev", pid), "eth0:", 2) }
