package linux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
)

// conntrack describes the kernel's connection table. Masquerading, services and policies need an
// entry for each connection. When the table is full, the kernel drops packets of new connections.
type conntrack struct {
	entries, room uint64
	// dropped is the number of packets dropped because the table was full. evicted is the number of
	// connections removed early to make room. Both are since boot.
	dropped, evicted uint64
}

const (
	conntrackEntries = "net/netfilter/nf_conntrack_count"
	conntrackRoom    = "net/netfilter/nf_conntrack_max"
)

// conntrack reads the figures. ok is false if connection tracking is not in use yet.
func (n *Network) conntrack() (c conntrack, ok bool, err error) {
	have := n.host.sysctls([]string{conntrackEntries, conntrackRoom})
	if c.entries, err = strconv.ParseUint(have[conntrackEntries], 10, 64); err != nil {
		return c, false, nil // the setting exists only once the kernel module is loaded
	}
	if c.room, err = strconv.ParseUint(have[conntrackRoom], 10, 64); err != nil {
		return c, false, nil
	}
	err = Within(n.host.fd, func() error {
		raw, err := os.ReadFile("/proc/thread-self/net/stat/nf_conntrack")
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			c.dropped, c.evicted, err = sumConntrack(string(raw))
		}
		return err
	})
	if err != nil {
		return c, false, fmt.Errorf("read the figures of connection tracking: %w", err)
	}
	return c, true, nil
}

// sumConntrack adds up the columns "drop" and "early_drop" of the kernel's table. The table has a
// line of names, then a line of hexadecimal numbers for each CPU. If two packets race for one entry,
// the kernel counts the loser both as "insert_failed" and as "drop", although the table has room.
func sumConntrack(table string) (dropped, evicted uint64, err error) {
	lines := strings.Split(strings.TrimSpace(table), "\n")
	names := strings.Fields(lines[0])
	sums := map[string]uint64{"drop": 0, "early_drop": 0, "insert_failed": 0}
	for _, line := range lines[1:] {
		for i, field := range strings.Fields(line) {
			if i >= len(names) {
				break
			}
			if _, wanted := sums[names[i]]; !wanted {
				continue
			}
			v, err := strconv.ParseUint(field, 16, 64)
			if err != nil {
				return 0, 0, fmt.Errorf("read column %s of %q: %w", names[i], line, err)
			}
			sums[names[i]] += v
		}
	}
	return sums["drop"] - min(sums["drop"], sums["insert_failed"]), sums["early_drop"], nil
}

// String prints "conntrack 12 of 262144 connections, 0 packets dropped, 0 connections
// evicted".
func (c conntrack) String() string {
	return fmt.Sprintf("conntrack %d of %d connections, %d packets dropped, %d connections evicted", c.entries, c.room, c.dropped, c.evicted)
}

// tightPercent is the usage from which the doctor reports the table.
const tightPercent = 80

// finding returns the doctor's finding about the table. ok is false if there is no problem.
func (c conntrack) finding() (f finding.Finding, ok bool) {
	remedy := "run: sysctl -w " + netstack.Sysctl{Key: conntrackRoom, Value: strconv.FormatUint(2*c.room, 10)}.Setting() +
		" (on the computer itself, and in /etc/sysctl.d to make it permanent), and find the source of the connections with `conntrack -L`"
	f = netstack.Fault("conntrack", "", remedy)
	switch {
	case c.room > 0 && c.entries*100 >= c.room*tightPercent:
		f.Sentence = fmt.Sprintf("the connection tracking table has %d of at most %d entries: when it is full, new connections are dropped",
			c.entries, c.room)
	case c.dropped > 0:
		f.Sentence = fmt.Sprintf("the connection tracking table was full (%d entries), so %d packets were dropped", c.room, c.dropped)
	default:
		return finding.Finding{}, false
	}
	return f, true
}

// checkConntrack reports a connection table that is nearly full or has dropped packets.
func (n *Network) checkConntrack() ([]finding.Finding, error) {
	c, ok, err := n.conntrack()
	if err != nil || !ok {
		return nil, err
	}
	if f, tight := c.finding(); tight {
		return []finding.Finding{f}, nil
	}
	return nil, nil
}
