package drbd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"starling.dev/starling/feature/volumes/pair"
)

const procFile = "/proc/drbd"

// Status implements [pair.Device]. A device that is half made counts as diskless.
func (d Device) Status() (pair.Status, error) {
	e, err := readEntry(entryFile(d.Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return pair.Status{}, nil
	}
	if err != nil {
		return pair.Status{}, err
	}
	proc, err := os.ReadFile(procFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return pair.Status{}, err
	}

	s := parseDevices(string(proc))[e.Minor]
	s.Exists, s.Address, s.Disk = true, e.Own, max(s.Disk, pair.Diskless)
	s.Flushes = s.Flushes && !e.FlushFailed
	size, _ := os.ReadFile(fmt.Sprintf("/sys/block/drbd%d/size", e.Minor)) // without it, the size is 0
	sectors, _ := strconv.ParseInt(strings.TrimSpace(string(size)), 10, 64)
	s.Size = sectors * 512
	return s, nil
}

// parseDevices returns the devices in the text of /proc/drbd, by number.
func parseDevices(proc string) map[int]pair.Status {
	devices, minor := map[int]pair.Status{}, -1
	for line := range strings.Lines(proc) {
		words := strings.Fields(line)
		if len(words) > 1 && strings.HasPrefix(words[1], "cs:") {
			minor, _ = strconv.Atoi(strings.TrimSuffix(words[0], ":"))
			devices[minor] = pair.Status{Exists: true, Frozen: strings.HasPrefix(words[len(words)-1], "s")}
		}
		if minor < 0 {
			continue
		}

		s := devices[minor]
		for _, word := range words {
			parseWord(&s, word)
		}
		devices[minor] = s
	}
	return devices
}

func parseWord(s *pair.Status, word string) {
	name, value, _ := strings.Cut(word, ":")
	own, other, _ := strings.Cut(value, "/")
	switch name {
	case "cs":
		s.Connection = parseConnection(value)
	case "ro":
		s.Primary = own == "Primary"
	case "ds":
		s.Disk, s.Other = parseDisk(own), parseDisk(other)
	case "wo":
		s.Flushes = value == "f"
	case "oos":
		kib, _ := strconv.ParseInt(value, 10, 64) // it only shows the progress
		s.Behind = kib << 10
	}
}

func parseConnection(name string) pair.Connection {
	switch {
	case name == "StandAlone" || name == "Unconfigured":
		return pair.StandAlone
	case name == "Connected" || strings.HasPrefix(name, "Verify"):
		return pair.Connected
	case strings.Contains(name, "Sync") || strings.HasPrefix(name, "WFBitMap"):
		return pair.Syncing
	}
	return pair.Connecting
}

func parseDisk(name string) pair.DiskState {
	switch name {
	case "UpToDate":
		return pair.UpToDate
	case "Outdated", "Consistent":
		return pair.Outdated
	case "Inconsistent":
		return pair.Inconsistent
	case "DUnknown":
		return pair.Unknown
	}
	return pair.Diskless
}

// UUIDs implements [pair.Device].
func (d Device) UUIDs() (u pair.UUIDs, err error) {
	e, err := readEntry(entryFile(d.Dir))
	if err != nil {
		return u, err
	}
	out, err := output("drbdsetup", "get-gi", strconv.Itoa(e.Minor))
	if err != nil {
		return u, err
	}
	if _, err := fmt.Sscanf(out, "%X:%X:", &u.Current, &u.Base); err != nil {
		return u, fmt.Errorf("read DRBD's UUIDs from %q: %w", out, err)
	}
	return pair.UUIDs{Current: u.Current &^ 1, Base: u.Base &^ 1}, nil // the last bit only tells the role
}
