package usage

import (
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Machine holds the counters of a whole machine. One that can't be read is zero.
type Machine struct {
	// CPU is the time that all cores have worked since the boot.
	CPU   time.Duration
	Cores int
	// Memory is the part of MemorySize that new programs can't get, in bytes.
	Memory, MemorySize int64
	// Network counts the bytes of the links with the default route and with the advertised address, since the peer started.
	Network Link
	// DiskUsed and DiskSize describe the file system with the peer's data, in bytes. Like df, they leave out the space reserved for root.
	DiskUsed, DiskSize int64
}

// Link counts bytes since a link was created.
type Link struct{ Received, Sent int64 }

// Since returns the bytes that a link has carried since an earlier reading, or all if it is a new one.
func (l Link) Since(earlier Link) Link {
	if l.Received < earlier.Received || l.Sent < earlier.Sent {
		return l
	}
	return Link{l.Received - earlier.Received, l.Sent - earlier.Sent}
}

// Since returns the machine with the processor time and the traffic since an earlier reading.
func (m Machine) Since(earlier Machine) Machine {
	m.CPU, m.Network = max(m.CPU-earlier.CPU, 0), m.Network.Since(earlier.Network)
	return m
}

// readMachine runs every few seconds. So it parses only the figures that it needs: procfs allocates ten times as often.
func readMachine(data string) (m Machine) {
	m.CPU, m.Cores = parseStat(readText("/proc/stat"))
	m.Memory, m.MemorySize = parseMeminfo(readText("/proc/meminfo"))

	var fs unix.Statfs_t
	if unix.Statfs(data, &fs) == nil {
		m.DiskUsed = int64(fs.Blocks-fs.Bfree) * int64(fs.Bsize)
		m.DiskSize = m.DiskUsed + int64(fs.Bavail)*int64(fs.Bsize)
	}
	return m
}

// readLinks returns the counters of the machine's links, by name. One file covers all pods.
func readLinks() map[string]Link { return parseLinks(readText("/proc/thread-self/net/dev")) }

func readText(path string) string {
	raw, _ := os.ReadFile(path) // the figures are then zero
	return string(raw)
}

// numberAt returns the number in a column, or 0.
func numberAt(fields []string, column int) int64 {
	if column >= len(fields) {
		return 0
	}
	n, _ := strconv.ParseInt(fields[column], 10, 64)
	return n
}

func parseStat(text string) (busy time.Duration, cores int) {
	const (
		tick                             = 10 * time.Millisecond // on all architectures that containerd runs on
		user, nice, system, irq, softirq = 1, 2, 3, 6, 7
	)
	for line := range strings.Lines(text) {
		switch {
		case strings.HasPrefix(line, "cpu "):
			fields := strings.Fields(line)
			for _, column := range []int{user, nice, system, irq, softirq} {
				busy += time.Duration(numberAt(fields, column)) * tick
			}
		case strings.HasPrefix(line, "cpu"):
			cores++
		}
	}
	return busy, cores
}

func parseMeminfo(text string) (used, size int64) {
	bytesOf := func(name string) int64 {
		_, rest, _ := strings.Cut(text, name+":")
		line, _, _ := strings.Cut(rest, "\n")
		return numberAt(strings.Fields(line), 0) << 10
	}
	size = bytesOf("MemTotal")
	return max(size-bytesOf("MemAvailable"), 0), size
}

func parseLinks(text string) map[string]Link {
	const received, sent = 0, 8
	links := map[string]Link{}
	for line := range strings.Lines(text) {
		if name, counters, found := strings.Cut(line, ":"); found {
			fields := strings.Fields(counters)
			links[strings.TrimSpace(name)] = Link{numberAt(fields, received), numberAt(fields, sent)}
		}
	}
	return links
}
