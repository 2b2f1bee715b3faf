package history

import (
	"cmp"
	"io"
	"os"
	"slices"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

// Reader is an open snapshot, which is not dropped until it is closed.
type Reader struct {
	Snapshot
	history *History
	listing
}

// Open opens a snapshot, or returns [ErrGone].
func (h *History) Open(id int64) (*Reader, error) {
	if h.pin(id) {
		return nil, ErrGone
	}
	r := &Reader{history: h}
	list, err := h.List()
	if i := indexOf(list, id); i >= 0 {
		r.Snapshot = list[i]
		r.listing, err = h.load(id)
	} else {
		err = cmp.Or(err, ErrGone)
	}
	if err != nil {
		h.unpin(id)
		return nil, err
	}
	return r, nil
}

// Close must be called once.
func (r *Reader) Close() { r.history.unpin(r.ID) }

// Source returns the snapshot's files.
func (r *Reader) Source() mirror.Source {
	return mirror.Source{
		Files: slices.Clone(r.Files),
		Open: func(f mirror.File) mirror.Content {
			return &content{history: r.history, parts: r.Parts[f.Path], size: f.Size}
		},
	}
}

// content implements [mirror.Content].
type content struct {
	history *History
	parts   []part
	size    int64

	// file is the object that was last opened, or nil.
	file   *os.File
	object object
}

func (c *content) open(p part) (_ *os.File, err error) {
	if c.object != p.Object {
		c.Close()
		c.file, err = os.Open(c.history.objectFile(p.Object))
	}
	if err == nil {
		c.object = p.Object
	}
	return c.file, err
}

func (c *content) Close() error {
	if c.file != nil {
		c.file.Close() // it was only read
	}
	c.file, c.object = nil, 0
	return nil
}

func (c *content) ReadAt(buf []byte, at int64) (int, error) {
	clear(buf)
	end := at + int64(len(buf))
	for from := at - at%partSize; from < end; from += partSize {
		p := partAt(c.parts, from)
		r := extents.Range{From: max(at, p.Range.From), To: min(end, p.Range.To)}
		if r.Len() <= 0 {
			continue
		}
		in, err := c.open(p)
		if err == nil {
			_, err = in.ReadAt(buf[r.From-at:r.To-at], r.From)
		}
		if err == io.EOF { // the caller would take the rest for zeros
			err = &os.PathError{Op: "read", Path: in.Name(), Err: io.ErrUnexpectedEOF}
		}
		if err != nil {
			return 0, err
		}
	}
	return len(buf), nil
}

func (c *content) Holes() (holes []mirror.Hole) {
	var at int64
	for _, p := range c.parts {
		if at < p.Range.From {
			holes = append(holes, mirror.Hole{From: at, To: p.Range.From})
		}
		if in, err := c.open(p); err == nil { // reading it reports the error
			holes = append(holes, mirror.HolesIn(in, p.Range.From, p.Range.To)...)
		}
		at = p.Range.To
	}
	if at < c.size {
		holes = append(holes, mirror.Hole{From: at, To: c.size})
	}
	return holes
}

func (c *content) ShareWith(out *os.File) error {
	if err := cmp.Or(out.Truncate(0), out.Truncate(c.size)); err != nil {
		return err
	}
	for _, p := range c.parts {
		in, err := c.open(p)
		if err == nil {
			err = extents.Share(out, in, p.Range)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
