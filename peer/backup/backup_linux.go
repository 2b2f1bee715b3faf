package backup

import (
	"cmp"
	"compress/gzip"
	"crypto/ed25519"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/store"
	"starling.dev/starling/peer/vault"
)

// format is the version of the backups that this program writes.
const format = 1

// Header begins a backup. The names of its fields are part of the format.
type Header struct {
	Format  int
	Level   uint32
	Version string // of the program
	Time    time.Time
	Genesis []byte
	// MachineKey admits the first new machine. RootKey is nil unless the machine had it.
	MachineKey, RootKey ed25519.PrivateKey
	// Cuts holds the heads of each member's logs, for its removal.
	Cuts    map[crdt.MachineID]crdt.Heads
	Secrets []vault.Item
	// Addresses are those of the machines' streams, as "host:port".
	Addresses []string
}

// record is a batch of a log if Key is empty, or else a key of the store that is the same on all machines.
type record struct {
	Key   string
	Value []byte
}

// Write writes a snapshot of a store. It fails if the store is damaged.
func Write(w io.Writer, h Header, s *store.Store) error {
	zipped := gzip.NewWriter(w)
	out := gob.NewEncoder(zipped)
	h.Format, h.Level = format, replica.Level()
	if err := out.Encode(h); err != nil {
		return err
	}
	found, err := s.Snapshot(
		func(b crdt.Batch) error { return out.Encode(record{Value: b.Encode()}) },
		func(l crdt.LocalWrite) error {
			if !strings.HasPrefix(l.Key, peer.AuthPrefix) && !replica.PartOfLog(l.Key) {
				return nil
			}
			return out.Encode(record(l))
		})
	found.Verdict = store.Verdict{} // the peer has fetched what its disk lacked at the start
	if err == nil && !found.Sound() {
		err = errors.New("the log on this machine's disk is damaged; make the backup on another machine")
	}
	return cmp.Or(err, zipped.Close())
}

// Reader reads a backup that is not encrypted.
type Reader struct {
	Header
	in *gob.Decoder
}

// NewReader reads the header.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{}
	plain, err := gzip.NewReader(from)
	if err == nil {
		r.in = gob.NewDecoder(plain)
		err = r.in.Decode(&r.Header)
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("this is not a file that `peer backup` wrote, or it is damaged: %w", err)
	case r.Format > format || r.Level > replica.Level():
		return nil, fmt.Errorf("this program is too old for the backup; restore it with version %s or later", r.Version)
	case len(r.MachineKey) != ed25519.PrivateKeySize || r.RootKey != nil && len(r.RootKey) != ed25519.PrivateKeySize:
		return nil, errors.New("the backup's keys are damaged")
	}
	return r, nil
}

// commitSize is about how many bytes CopyTo commits at once.
const commitSize = 1 << 20

// CopyTo writes the logs to an empty store. It returns the authorisation log, which the caller has to save.
func (r *Reader) CopyTo(s *store.Store) (*identity.Log, error) {
	genesis, err := identity.ParseGenesis(r.Genesis)
	var auth [][]byte
	var c crdt.Commit
	for size := 0; err == nil; {
		var rec record
		switch err = r.in.Decode(&rec); {
		case err != nil:
		case rec.Key == "":
			var b crdt.Batch
			b, err = crdt.DecodeBatch(rec.Value)
			c.Batches = append(c.Batches, b)
		case strings.HasPrefix(rec.Key, peer.AuthPrefix):
			auth = append(auth, rec.Value)
		case replica.PartOfLog(rec.Key):
			c.Local = append(c.Local, crdt.LocalWrite(rec))
		}
		if size += len(rec.Value); err == io.EOF || err == nil && size > commitSize {
			if err := s.Commit(c); err != nil {
				return nil, err
			}
			c, size = crdt.Commit{}, 0
		}
	}
	if err != io.EOF {
		return nil, fmt.Errorf("the backup is damaged or incomplete: %w", err)
	}
	return identity.LoadLog(genesis, auth)
}
