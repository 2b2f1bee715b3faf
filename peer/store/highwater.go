package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/fsync"
)

// mark is the data that the high-water file and the record of the last commit have in
// common.
type mark struct {
	commit uint64 // number of the commit, from 1
	own    crdt.HighWater
}

const (
	markMagic = "SHW1"
	markLen   = 4 + 8 + actorLen + 8 + len(crdt.ID{}) + 4
	// slotSize puts the slots into different blocks, so that writing one can't tear the
	// other.
	slotSize = 4096
)

// highWater is a file with two slots, which take turns at each sync. Each has its own checksum,
// so a torn write leaves the synced slot intact. The size of the file never changes, so
// writing it can't fail on a full disk.
type highWater struct {
	file *os.File
	slot int // for the next mark; the other one holds the last synced mark
	// under receives the result of the running sync. It is nil if no sync is running.
	under chan error
}

// openHighWater opens the file, or creates it. It returns the newest mark in a sound slot.
// missing means that the file did not exist or had no sound slot.
func openHighWater(path string) (h *highWater, found mark, missing bool, err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if err = fsync.Replace(path, freshSlots()); err == nil {
			missing = true
			f, err = os.OpenFile(path, os.O_RDWR, 0)
		}
	}
	if err != nil {
		return nil, mark{}, false, fmt.Errorf("open high-water file: %w", err)
	}
	slots := make([]byte, 2*slotSize)
	if _, err := f.ReadAt(slots, 0); err != nil {
		// A truncated file has no sound slot. It is complete again after two writes.
		return &highWater{file: f}, mark{}, true, f.Truncate(2 * slotSize)
	}
	found, slot, sound := newestMark(slots)
	h = &highWater{file: f, slot: slot}
	h.startSync() // the last process may have left that mark unsynced
	return h, found, missing || !sound, nil
}

func freshSlots() []byte {
	slots := make([]byte, 2*slotSize)
	copy(slots, mark{}.marshal())
	return slots
}

func newestMark(slots []byte) (newest mark, slot int, sound bool) {
	for off := 0; off < len(slots); off += slotSize {
		m, ok := parseMark(slots[off : off+markLen])
		if ok && (!sound || m.commit > newest.commit) {
			newest, slot, sound = m, off/slotSize, true
		}
	}
	return newest, slot, sound
}

// write makes m durable.
func (h *highWater) write(m mark) error {
	if err := h.put(m); err != nil {
		return err
	}
	h.startSync()
	return h.settle()
}

// put writes m without a sync.
func (h *highWater) put(m mark) error {
	if err := h.settle(); err != nil {
		return err
	}
	if _, err := h.file.WriteAt(m.marshal(), int64(h.slot)*slotSize); err != nil {
		return fmt.Errorf("write high-water file: %w", err)
	}
	return nil
}

// startSync syncs the last mark in the background. [highWater.settle] waits for that.
func (h *highWater) startSync() {
	under := make(chan error, 1) // capacity 1: the result waits for settle
	h.under, h.slot = under, 1-h.slot
	go func() { under <- h.sync() }()
}

func (h *highWater) sync() error {
	if err := unix.Fdatasync(int(h.file.Fd())); err != nil {
		return fmt.Errorf("sync high-water file: %w", err)
	}
	return nil
}

// settle waits for the running sync, if any, and returns its error.
func (h *highWater) settle() error {
	if h.under == nil {
		return nil
	}
	err := <-h.under
	h.under = nil
	return err
}

func (h *highWater) close() error { return errors.Join(h.settle(), h.file.Close()) }

func (m mark) marshal() []byte {
	b := make([]byte, 0, markLen)
	b = append(b, markMagic...)
	b = binary.BigEndian.AppendUint64(b, m.commit)
	b = append(b, m.own.Actor[:]...)
	b = binary.BigEndian.AppendUint64(b, m.own.Head.Seq)
	b = append(b, m.own.Head.Hash[:]...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

func parseMark(b []byte) (m mark, ok bool) {
	if len(b) < markLen || !bytes.HasPrefix(b, []byte(markMagic)) {
		return mark{}, false
	}
	body, sum := b[:markLen-4], b[markLen-4:markLen]
	if crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)) != binary.BigEndian.Uint32(sum) {
		return mark{}, false
	}
	m.commit = binary.BigEndian.Uint64(b[4:])
	b = b[12:]
	b = b[copy(m.own.Actor[:], b):]
	m.own.Head.Seq = binary.BigEndian.Uint64(b)
	copy(m.own.Head.Hash[:], b[8:])
	return m, true
}
