package drbd

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/netstack"
)

// runDir has one entry for each device. A reboot removes both.
const runDir = "/run/starling/drbd"

// entry is written before its device is created, and removed after that.
type entry struct {
	Dir        string
	Minor      int
	Own, Other netip.AddrPort
	// FlushFailed lasts as long as the device, since the next flush may succeed without the lost writes.
	FlushFailed bool
	// WriteThrough is true once each write to the image is durable without a flush.
	WriteThrough bool
}

// resource returns DRBD's name for the device of a directory.
func resource(dir string) string { return fmt.Sprintf("starling-%.8x", sha256.Sum256([]byte(dir))) }

func entryFile(dir string) string { return filepath.Join(runDir, resource(dir)+".json") }

func readEntry(file string) (e entry, err error) {
	raw, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(raw, &e)
	}
	return e, err
}

func (e entry) save() error {
	raw, _ := json.Marshal(e) // it is plain data
	return fsync.Replace(entryFile(e.Dir), raw)
}

func entries() (list []entry) {
	files, _ := filepath.Glob(filepath.Join(runDir, "*.json")) // the pattern is valid
	for _, file := range files {
		if e, err := readEntry(file); err == nil {
			list = append(list, e)
		}
	}
	return list
}

// Dirs returns the directories that have a device.
func Dirs() (dirs []string) {
	for _, e := range entries() {
		dirs = append(dirs, e.Dir)
	}
	return dirs
}

// Partners returns the address to which each device has last connected.
func Partners() (list []netip.Addr) {
	for _, e := range entries() {
		if e.Other.IsValid() {
			list = append(list, e.Other.Addr())
		}
	}
	return list
}

// reserve gives a directory a free device number, and the port that belongs to it.
func reserve(dir string, address netip.Addr) (entry, error) {
	if err := os.MkdirAll(runDir, 0o700); err != nil {
		return entry{}, err
	}
	lock, err := os.Open(runDir)
	if err != nil {
		return entry{}, err
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return entry{}, fmt.Errorf("lock %s: %w", runDir, err)
	}

	taken := entries()
	for minor := range netstack.SyncPorts {
		e := entry{Dir: dir, Minor: minor, Own: netip.AddrPortFrom(address, uint16(netstack.FirstSyncPort+minor))}
		isTaken := slices.ContainsFunc(taken, func(other entry) bool { return other.Minor == minor })
		if !isTaken && !errors.Is(tryListening(e.Own), unix.EADDRINUSE) {
			return e, e.save()
		}
	}
	return entry{}, fmt.Errorf("a machine can keep at most %d synchronous volumes and copies", netstack.SyncPorts)
}

func tryListening(address netip.AddrPort) error {
	l, err := net.Listen("tcp", address.String())
	if err == nil {
		_ = l.Close() // it has accepted nothing
	}
	return err
}
