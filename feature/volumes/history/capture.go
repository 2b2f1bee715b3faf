package history

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

// capture returns the parts of a file of the directory, given its earlier version or nil. It corrects the size of a file that has
// changed since the scan.
func (d *Draft) capture(ctx context.Context, f, was *mirror.File) (parts []part, err error) {
	before := d.partsOf(was)
	if was != nil && (f.Stamp.Is(was.Stamp) || isRenamedLog(f, was)) {
		return before, nil
	}

	in, err := mirror.OpenContent(d.dir, *f, true)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	size, err := in.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	if size != f.Size {
		f.Size, f.Used, f.Stamp.Changed = size, min(size, f.Used), 0
	}

	for at := int64(0); at < size; {
		at, err = in.Seek(at, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) || at >= size {
			break
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}

		from := at - at%partSize
		at = from + min(partSize, size-from)
		p, err := d.capturePart(in, extents.Range{From: from, To: at}, partAt(before, from))
		if err != nil {
			return nil, errors.New(err.Error()) // a missing object must not pass for a file that has vanished
		}
		parts = append(parts, p)
	}
	return parts, ctx.Err()
}

// capturePart returns a part with the present content of a range. The part from before may be the zero value.
func (d *Draft) capturePart(in *os.File, r extents.Range, before part) (part, error) {
	if before.Object == 0 || (!d.own[before.Object] && d.beginsOtherwise(in, before)) {
		return d.addObject(in, r)
	}
	is, err := extents.Of(in, r)
	was, failed := d.maps.of(before)
	if err = cmp.Or(err, failed); err != nil {
		return part{}, err
	}

	differences := is.Differences(was)
	switch {
	case len(differences) == 0 && before.Range == r:
		return before, nil
	case !d.own[before.Object]:
		return d.addObject(in, r)
	case before.Range != r: // a difference may begin within a block
		differences = []extents.Range{r}
	}
	p := part{r, before.Object}
	return p, d.fill(before, p, in, differences)
}

// glance is the length of a part's beginning. If that has changed, the rest need not be compared.
const glance = 1 << 20

// beginsOtherwise reports whether a file differs from the beginning of a long part. The full comparison reports errors.
func (d *Draft) beginsOtherwise(in *os.File, p part) bool {
	if p.Range.Len() <= glance {
		return false
	}
	p.Range.To = p.Range.From + glance
	is, err := extents.Of(in, p.Range)
	was, failed := d.history.mapOf(p)
	return err == nil && failed == nil && len(is.Differences(was)) > 0
}

func (d *Draft) addObject(in *os.File, r extents.Range) (part, error) {
	p := part{r, object(rand.Uint64() | 1)}
	d.own[p.Object] = true
	return p, d.fill(part{}, p, in, []extents.Range{r})
}

// fill gives some ranges of a part's object the content of a file. before is the object's part until then, or zero.
func (d *Draft) fill(before, p part, in *os.File, ranges []extents.Range) error {
	out, err := os.OpenFile(d.history.objectFile(p.Object), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer out.Close()
	if err := out.Truncate(p.Range.To); err != nil {
		return err
	}

	for _, r := range ranges {
		err := extents.Share(out, in, r)
		if errors.Is(err, unix.EINVAL) { // the file has changed its size meanwhile, or btrfs keeps it from being shared
			d.maps.forget(before) // the copy gets its blocks only later
			_, err = io.Copy(io.NewOffsetWriter(out, r.From), io.NewSectionReader(in, r.From, r.Len()))
		}
		if err != nil {
			return err
		}
	}
	return d.maps.update(before, p, out, ranges)
}
