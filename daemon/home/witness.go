package home

import (
	"encoding/binary"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"starling.dev/starling/crdt"
)

// witnessDir holds the head of this peer's own log. It is empty after a boot, so it can't be restored together
// with an older copy of the disk.
const witnessDir = "/run/starling/heads"

// witness stores the head of the peer's own log outside of its disk. If a start finds the disk at the same
// head, it continues that log (docs/adr/0200). That is safe only if the witness is in memory. On any other file
// system nothing is stored, and each start begins a new log.
type witness struct{ path string }

func newWitness(dir string, machine crdt.MachineID) *witness {
	var fs unix.Statfs_t
	if os.MkdirAll(dir, 0o700) != nil || unix.Statfs(dir, &fs) != nil || fs.Type != unix.TMPFS_MAGIC {
		return &witness{}
	}
	return &witness{filepath.Join(dir, machine.String())}
}

// read returns the head, or zero if none is known.
func (w *witness) read() (own crdt.HighWater) {
	raw, err := os.ReadFile(w.path)
	if err != nil || len(raw) != len(own.Actor)+8+len(own.Head.Hash) {
		return own
	}
	raw = raw[copy(own.Actor[:], raw):]
	own.Head.Seq = binary.BigEndian.Uint64(raw)
	copy(own.Head.Hash[:], raw[8:])
	return own
}

// keep stores a head that is durable. If that fails, no head is known.
func (w *witness) keep(own crdt.HighWater) {
	if w.path == "" {
		return
	}
	b := binary.BigEndian.AppendUint64(own.Actor[:], own.Head.Seq)
	if os.WriteFile(w.path, append(b, own.Head.Hash[:]...), 0o600) != nil {
		w.forget()
	}
}

// forget removes the stored head, because the disk may hold more.
func (w *witness) forget() { _ = os.Remove(w.path) }
