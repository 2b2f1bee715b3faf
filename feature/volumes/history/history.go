package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/fsync"
)

// Snapshot describes one state of the directory.
type Snapshot struct {
	// ID grows with each snapshot.
	ID int64
	// The directory had this state from Time until at least Until.
	Time, Until time.Time
	// Hidden means that it was taken only to be copied.
	Hidden bool `json:",omitempty"`
	// Tags name the changes that it precedes.
	Tags []string `json:",omitempty"`
	// Used is the size of its files. Own is the part that the next snapshot does not share, and 0 for the newest. Both are in bytes.
	Used, Own int64
}

// History is the past of one directory. Only one may use its Dir.
type History struct {
	// Dir need not exist. It must be on the file system of the directory.
	Dir string

	// changing is held while the index changes, and while objects are removed. It is taken before mu.
	changing sync.Mutex

	mu sync.Mutex // guards the fields below
	// readers counts the readers of each snapshot, by ID. It is negative while a snapshot is dropped.
	readers map[int64]int
	// seen is the newest snapshot, with a later Until than the index has.
	seen Snapshot
}

// ErrGone means that a snapshot does not exist any more.
var ErrGone = errors.New("the snapshot has expired, or has given way to newer data")

// errDamaged means that a file of the history can be read, but not decoded.
var errDamaged = errors.New("it is damaged")

// IndexFile is in the history's directory while there are snapshots.
const IndexFile = "index.json"

func (h *History) indexFile() string { return filepath.Join(h.Dir, IndexFile) }

// List returns the snapshots, oldest first.
func (h *History) List() (list []Snapshot, err error) {
	raw, err := os.ReadFile(h.indexFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(raw, &list); err != nil {
		return nil, fmt.Errorf("read %s: %w: %w", h.indexFile(), errDamaged, err)
	}

	list = slices.DeleteFunc(list, func(s Snapshot) bool { // a full disk keeps the index from being written
		_, err := os.Lstat(h.listFile(s.ID))
		return errors.Is(err, fs.ErrNotExist)
	})

	h.mu.Lock()
	defer h.mu.Unlock()
	if i := indexOf(list, h.seen.ID); i >= 0 && h.seen.Until.After(list[i].Until) {
		list[i].Until = h.seen.Until
	}
	return list, nil
}

func indexOf(list []Snapshot, id int64) int {
	return slices.IndexFunc(list, func(s Snapshot) bool { return s.ID == id })
}

// store replaces the index, durably. The caller holds changing.
func (h *History) store(list []Snapshot) error {
	if len(list) == 0 {
		return os.RemoveAll(h.indexFile())
	}
	raw, _ := json.Marshal(list) // it is plain data
	return fsync.Replace(h.indexFile(), raw)
}

// pin keeps a snapshot from being dropped until unpin, and reports whether it is too late for that.
func (h *History) pin(id int64) (isGone bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.readers[id] < 0 {
		return true
	}
	h.count(id, 1)
	return false
}

func (h *History) unpin(id int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count(id, -1)
}

// count changes the number of readers. The caller holds mu.
func (h *History) count(id int64, more int) {
	if h.readers == nil {
		h.readers = map[int64]int{}
	}
	h.readers[id] += more
	if h.readers[id] == 0 {
		delete(h.readers, id)
	}
}
