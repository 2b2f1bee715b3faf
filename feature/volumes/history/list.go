package history

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/klauspost/compress/zstd"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/fsync"
)

// partSize bounds the work for one changed block, and the time for which a clone locks a file.
const partSize = 16 << 20

// listing is the content of a snapshot. The names of its fields, and of those of [mirror.File], are the stored format.
type listing struct {
	Files []mirror.File
	// Parts has the sorted parts of each file with data, by its path. The rest of such a file is holes.
	Parts map[string][]part
}

// part is a range of a file that begins at a multiple of partSize.
type part struct {
	Range  extents.Range
	Object object
}

// object is the random name of a file with the content of a part.
type object uint64

func (h *History) objectDir() string { return filepath.Join(h.Dir, "objects") }

func (h *History) objectFile(o object) string {
	return filepath.Join(h.objectDir(), strconv.FormatUint(uint64(o), 16))
}

func (h *History) listFile(id int64) string { return filepath.Join(h.Dir, fmt.Sprint(id, ".list")) }

func (h *History) load(id int64) (l listing, err error) {
	raw, err := os.ReadFile(h.listFile(id))
	if errors.Is(err, fs.ErrNotExist) {
		return l, ErrGone
	} else if err != nil {
		return l, err
	}

	in, err := zstd.NewReader(bytes.NewReader(raw), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return l, err
	}
	defer in.Close()
	err = gob.NewDecoder(in).Decode(&l)
	_, unchecked := io.Copy(io.Discard, in) // the checksum is at the end
	if err = cmp.Or(err, unchecked); err != nil {
		return l, fmt.Errorf("read %s: %w: %w", h.listFile(id), errDamaged, err)
	}
	return l, nil
}

func (h *History) save(id int64, l listing) error {
	return fsync.Create(h.listFile(id), func(w io.Writer) error {
		out, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(256<<10))
		if err != nil {
			return err
		}
		return cmp.Or(gob.NewEncoder(out).Encode(l), out.Close())
	})
}

// byInode returns each file under its first name. That is only a hint: inodes are reused, and btrfs repeats them in subvolumes.
func (l listing) byInode() map[uint64]*mirror.File {
	files := make(map[uint64]*mirror.File, len(l.Files))
	for i := range l.Files {
		if f := &l.Files[i]; files[f.Stamp.Inode] == nil {
			files[f.Stamp.Inode] = f
		}
	}
	return files
}

// partsOf returns the parts of a file, which may be nil.
func (l listing) partsOf(f *mirror.File) []part {
	if f == nil {
		return nil
	}
	return l.Parts[f.Path]
}

// addObjects adds the list's objects to a set.
func (l listing) addObjects(set map[object]bool) {
	for _, parts := range l.Parts { // the order has no effect
		for _, p := range parts {
			set[p.Object] = true
		}
	}
}

func (l listing) used() (bytes int64) {
	for _, f := range l.Files {
		bytes += f.Used
	}
	return bytes
}

// partAt returns the part that begins at an offset, or the zero value.
func partAt(parts []part, at int64) part {
	i, found := slices.BinarySearchFunc(parts, at, func(p part, at int64) int { return cmp.Compare(p.Range.From, at) })
	if !found {
		return part{}
	}
	return parts[i]
}

// mapOf returns the extents of a part. The zero value has none.
func (h *History) mapOf(p part) (extents.Map, error) {
	if p.Object == 0 {
		return nil, nil
	}
	f, err := os.Open(h.objectFile(p.Object))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return extents.Of(f, p.Range)
}
