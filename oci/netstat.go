package oci

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// ListenOverflows counts the connections that found a full accept queue in the container's network namespace, since that was created.
func (c Running) ListenOverflows() uint64 { return c.netstat("ListenOverflows") }

// RepeatedSYNs is like ListenOverflows, for the first packets of TCP connections that were sent again for lack of an answer.
func (c Running) RepeatedSYNs() uint64 { return c.netstat("TCPSynRetrans") }

func (c Running) netstat(counter string) uint64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/netstat", c.PID)) // it may have ended
	return netstatCounter(string(text), counter)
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
