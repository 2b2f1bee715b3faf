package mirror

import (
	"cmp"
	"errors"
	"iter"
	"math"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// Hole is a range of a file that has no data. Holes cost a pod nothing, so a round must not read them.
type Hole struct{ From, To int64 }

// holesOf returns the holes of a file. After an error, it counts as data.
func (s Source) holesOf(f File) []Hole {
	if f.Size-f.Used < segment {
		return nil
	}
	s.Live = false // nothing has to be written for this
	in, err := s.content(f)
	if err != nil {
		return nil
	}
	defer in.Close()
	return in.Holes()
}

// HolesIn returns the holes of at least a segment in a range of a file. After an error, the rest counts as data.
func HolesIn(in *os.File, from, end int64) (holes []Hole) {
	for from < end {
		to, err := in.Seek(from, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || to > end {
			to = end
		} else if err != nil {
			break
		}
		if to-from >= segment {
			holes = append(holes, Hole{from, to})
		}

		from, err = in.Seek(to, unix.SEEK_HOLE)
		if err != nil {
			break
		}
	}
	return holes
}

// segments returns the offset and the length of each part of the file that has to be compared: those between its holes, and with a
// base only its changes.
func (f File) segments() iter.Seq2[int64, int64] {
	ranges := f.Changes
	if f.Base == (Stamp{}) {
		ranges = []Hole{{0, f.Size}}
	}
	return func(yield func(at, n int64) bool) {
		var at int64
		holes := append(slices.Clone(f.Holes), Hole{f.Size, math.MaxInt64})
		for _, r := range ranges {
			at = max(at, r.From)
			for at < min(r.To, f.Size) {
				if holes[0].From <= at {
					at = max(at, holes[0].To)
					holes = holes[1:]
					continue
				}
				n := min(segment, min(r.To, f.Size, holes[0].From)-at)
				if !yield(at, n) {
					return
				}
				at += n
			}
		}
	}
}

// compared returns the number of bytes in the file's segments.
func (f File) compared() (bytes int64) {
	if f.Base != (Stamp{}) {
		for _, r := range f.Changes {
			bytes += r.To - r.From
		}
		return bytes
	}
	for _, h := range f.Holes {
		bytes += h.To - h.From
	}
	return f.Size - bytes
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
