package extents

import (
	"math"
	"os"
	"slices"
	"sort"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Range is a part of a file, in bytes. To is the first offset after it.
type Range struct{ From, To int64 }

// Len returns the number of bytes.
func (r Range) Len() int64 { return r.To - r.From }

// extent is a range that is contiguous on the disk.
type extent struct {
	Range
	// shift is the place on the disk less the offset in the file, or unplaced.
	shift int64
}

const (
	// unplaced is the shift of data whose place says nothing about its content, such as delayed, inline or compressed data.
	unplaced = math.MinInt64
	// hole is the shift of a range without data.
	hole = math.MaxInt64
)

// Map lists the data of a range of a file, in order.
type Map []extent

// The request FS_IOC_FIEMAP, and the flags of its extents; see linux/fiemap.h.
const (
	ioctlFiemap = 0xC020660B

	flagLast      = 0x1
	flagUnwritten = 0x800
	flagShared    = 0x2000

	// batch is the number of extents in one answer.
	batch = 128
)

type fiemap struct {
	start, length           uint64
	flags, mapped, count, _ uint32
	extents                 [batch]fiemapExtent
}

type fiemapExtent struct {
	logical, physical, length uint64
	_                         [2]uint64
	flags                     uint32
	_                         [3]uint32
}

// Of returns the map of a range of a file. Blocks that are only reserved count as holes.
func Of(f *os.File, r Range) (m Map, err error) {
	err = visit(f, r, func(e extent, flags uint32) {
		if flags == flagUnwritten {
			return
		}
		if flags != 0 {
			e.shift = unplaced
		}
		m = append(m, e)
	})
	return m, err
}

// Places returns the parts of its disk that a range of a file takes, also those that are only reserved.
func Places(f *os.File, r Range) (list []Range, err error) {
	err = visit(f, r, func(e extent, flags uint32) {
		if flags&^flagUnwritten == 0 {
			list = append(list, Range{e.From + e.shift, e.To + e.shift})
		}
	})
	return list, err
}

// visit calls each for the extents of a range, with the flags that concern their content.
func visit(f *os.File, r Range, each func(e extent, flags uint32)) error {
	var request fiemap
	for r.From < r.To {
		request.start, request.length, request.count = uint64(r.From), uint64(r.Len()), batch
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlFiemap, uintptr(unsafe.Pointer(&request)))
		if errno != 0 {
			return &os.PathError{Op: "list the extents of", Path: f.Name(), Err: errno}
		}

		for _, e := range request.extents[:request.mapped] {
			clipped := Range{max(int64(e.logical), r.From), min(int64(e.logical+e.length), r.To)}
			each(extent{clipped, int64(e.physical - e.logical)}, e.flags&^(flagLast|flagShared))
		}
		if request.mapped < batch {
			break
		}
		last := request.extents[batch-1]
		r.From = int64(last.logical + last.length)
	}
	return nil
}

// Bytes returns the size of the data within some sorted ranges.
func (m Map) Bytes(within []Range) (bytes int64) {
	for _, r := range within {
		for at := r.From; at < r.To; {
			var shift, end int64
			m, shift, end = m.from(at)
			end = min(end, r.To)
			if shift != hole {
				bytes += end - at
			}
			at = end
		}
	}
	return bytes
}

// Differences returns the ranges in which two files may differ, in order.
func (m Map) Differences(other Map) (list []Range) {
	for at := int64(0); at < math.MaxInt64; {
		var ours, theirs, ourEnd, theirEnd int64
		m, ours, ourEnd = m.from(at)
		other, theirs, theirEnd = other.from(at)

		end := min(ourEnd, theirEnd)
		if ours != theirs || ours == unplaced {
			list = Append(list, Range{at, end})
		}
		at = end
	}
	return list
}

// Replace gives a range the extents of another map, which lie within it. It reuses the memory of the map, like [slices.Replace].
func (m Map) Replace(r Range, inner Map) Map {
	first := sort.Search(len(m), func(i int) bool { return m[i].To > r.From })
	end := sort.Search(len(m), func(i int) bool { return m[i].From >= r.To })
	var before, after Map
	if first < end && m[first].From < r.From {
		before = Map{{Range{m[first].From, r.From}, m[first].shift}}
	}
	if first < end && m[end-1].To > r.To {
		after = Map{{Range{r.To, m[end-1].To}, m[end-1].shift}}
	}
	return slices.Replace(m, first, end, slices.Concat(before, inner, after)...)
}

// from drops the extents before an offset. It returns the shift there, and the offset up to which that holds.
func (m Map) from(at int64) (rest Map, shift, end int64) {
	for len(m) > 0 && m[0].To <= at {
		m = m[1:]
	}
	switch {
	case len(m) == 0:
		return m, hole, math.MaxInt64
	case m[0].From > at:
		return m, hole, m[0].From
	}
	return m, m[0].shift, m[0].To
}

// Append adds a range to a sorted list, none of whose ranges begins later. It joins ranges that touch.
func Append(list []Range, r Range) []Range {
	last := len(list) - 1
	if last < 0 || list[last].To < r.From {
		return append(list, r)
	}
	list[last].To = max(list[last].To, r.To)
	return list
}
