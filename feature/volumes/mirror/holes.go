package mirror

import (
	"cmp"
	"errors"
	"iter"
	"os"

	"golang.org/x/sys/unix"
)

// Hole is a range of a file that has no data. Holes cost a pod nothing, so a round must not read them.
type Hole struct{ From, To int64 }

// findHoles returns the holes of at least a segment. After an error, the rest counts as data.
func findHoles(dir string, f File) (holes []Hole) {
	if f.Size-f.Used < segment {
		return nil
	}
	in, err := openContent(dir, f, false)
	if err != nil {
		return nil
	}
	defer in.Close()
	for from, to := int64(0), int64(0); err == nil && from < f.Size; from, err = in.Seek(to, unix.SEEK_HOLE) {
		if to, err = in.Seek(from, unix.SEEK_DATA); errors.Is(err, unix.ENXIO) || to > f.Size {
			to = f.Size
		} else if err != nil {
			break
		}
		if to-from >= segment {
			holes = append(holes, Hole{from, to})
		}
	}
	return holes
}

// segments returns the offset and the length of each part of the file between its holes.
func (f File) segments() iter.Seq2[int64, int64] {
	return func(yield func(at, n int64) bool) {
		var at int64
		for _, h := range append(f.Holes, Hole{f.Size, f.Size}) {
			for end := min(h.From, f.Size); at < end; at += min(segment, end-at) {
				if !yield(at, min(segment, end-at)) {
					return
				}
			}
			at = max(at, h.To)
		}
	}
}

// punch removes the target's data from the holes of a file.
func (u *update) punch(f File) error {
	if f.Fresh || len(f.Holes) == 0 {
		return nil
	}
	out, err := os.OpenFile(u.at(f), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	for _, h := range f.Holes {
		err = cmp.Or(err, unix.Fallocate(int(out.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, h.From, h.To-h.From))
	}
	return cmp.Or(os.NewSyscallError("make holes in "+f.Path, err), out.Close())
}
