package history

import (
	"cmp"
	"slices"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

// Since is like [Reader.Source], and gives each changed file its differences from an earlier snapshot. It reads no content.
func (r *Reader) Since(base *Reader) (mirror.Source, error) {
	source, earlier := r.Source(), base.byInode()
	for i := range source.Files {
		f := &source.Files[i]
		was := earlier[f.Stamp.Inode]
		if !f.HasContent() || was == nil || !was.HasContent() || f.Stamp.Is(was.Stamp) {
			continue
		}

		ranges, err := r.history.differences(base.partsOf(was), r.partsOf(f))
		if err != nil {
			return source, err
		}
		f.Base = was.Stamp
		for _, changed := range ranges {
			f.Changes = append(f.Changes, mirror.Hole(changed))
		}
	}
	return source, nil
}

// differences returns the ranges in which two versions of a file may differ, in order.
func (h *History) differences(old, next []part) (list []extents.Range, err error) {
	var offsets []int64
	for _, p := range slices.Concat(old, next) {
		offsets = append(offsets, p.Range.From)
	}
	slices.Sort(offsets)

	for _, at := range slices.Compact(offsets) {
		_, ranges, err := compare(partAt(old, at), partAt(next, at), h.mapOf)
		if err != nil {
			return nil, err
		}
		for _, r := range ranges {
			list = extents.Append(list, r)
		}
	}
	return list, nil
}

// mapper returns the extents of a part.
type mapper func(part) (extents.Map, error)

// compare returns the ranges in which two parts at one offset may differ, and the extents of the old one if there are any such.
func compare(old, next part, mapOf mapper) (extents.Map, []extents.Range, error) {
	if old == next {
		return nil, nil, nil
	}
	was, err := mapOf(old)
	is, failed := mapOf(next)
	return was, was.Differences(is), cmp.Or(err, failed)
}

// notShared returns the bytes of a snapshot that the next one does not share.
func notShared(old, next listing, mapOf mapper) (bytes int64, err error) {
	later := next.byInode()
	for _, f := range old.Files {
		for _, p := range old.Parts[f.Path] {
			was, ranges, err := compare(p, partAt(next.partsOf(later[f.Stamp.Inode]), p.Range.From), mapOf)
			if err != nil {
				return 0, err
			}
			bytes += was.Bytes(ranges)
		}
	}
	return bytes, nil
}
