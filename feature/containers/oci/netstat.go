package oci

import (
	"fmt"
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
// procfs would allocate for each counter, in every check of a container.
func netstatCounter(text, name string) uint64 {
	wanted := -1 // the column of the name, once it is found
	for line := range strings.Lines(text) {
		column := 0
		for field := range strings.FieldsSeq(line) {
			if column == wanted {
				n, _ := strconv.ParseUint(field, 10, 64)
				return n
			}
			if field == name {
				wanted = column
				break
			}
			column++
		}
	}
	return 0
}
