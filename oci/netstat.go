package oci

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// TCPCounters counts events since a network namespace was created.
type TCPCounters struct {
	// ListenOverflows counts the connections that found a full accept queue.
	ListenOverflows uint64
	// RepeatedSYNs counts the first packets of connections that were sent again for lack of an answer.
	RepeatedSYNs uint64
}

// TCPCounters returns those of the container's network namespace, or zeros if it has ended. The kernel adds up hundreds of counters
// for each call.
func (c Running) TCPCounters() TCPCounters {
	text, _ := readKernelFile(fmt.Sprintf("/proc/%d/net/netstat", c.PID))
	return TCPCounters{ListenOverflows: netstatCounter(text, "ListenOverflows"), RepeatedSYNs: netstatCounter(text, "TCPSynRetrans")}
}

// netstatCounter returns a counter of /proc/net/netstat, where a line of values follows each line of names.
func netstatCounter(text, name string) uint64 {
	column := -1
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if column >= 0 && column < len(fields) {
			n, _ := strconv.ParseUint(fields[column], 10, 64)
			return n
		}
		column = slices.Index(fields, name)
	}
	return 0
}
