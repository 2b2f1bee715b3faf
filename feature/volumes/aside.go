package volumes

import (
	"context"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"starling.dev/starling/kinds/volume/record"
)

// This file tells people about the data that was set aside, since only they delete it.

// SetAside returns the data of a store that was set aside and has been measured. Unlike [Store.List], it doesn't look at the files.
func SetAside(ctx context.Context, s *Store) (list []Item) {
	for _, key := range s.keys() {
		n := s.name(key)
		r, _ := n.read() // the volume's status has the error
		for _, d := range r.Data {
			if d.Written.IsZero() {
				continue
			}
			if item := n.item(key, d, s.Known(ctx, key)); item.Role == record.Aside {
				item.Used = d.Bytes
				list = append(list, item)
			}
		}
	}
	return list
}

// measureAside records the size and the age of data that was set aside, once. It reads the files without a lock.
func (n *volumeDir) measureAside(known Known) error {
	isDue := func(d *record.Data) bool {
		return d != nil && known.role(d) == record.Aside && len(d.Users) == 0 && d.Written.IsZero() && !n.disk(d).isPaired()
	}

	r, _ := n.read() // tidy reports the error
	for _, d := range r.Data {
		if !isDue(d) || n.mount(n.disk(d)) != nil {
			continue
		}

		bytes, written := n.disk(d).usage(), n.disk(d).lastWrite()
		err := n.update(0, func(r *record.Record) error {
			if d := r.Named(d.Name); isDue(d) {
				d.Bytes, d.Written = bytes, written
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// lastWrite returns the latest time of a file's change that is not in the future. Unlike that of its modification, no program can set it.
// It skips files that it can't read.
func (k disk) lastWrite() (last time.Time) {
	now := time.Now()
	_ = filepath.Walk(k.data(), func(_ string, info fs.FileInfo, err error) error {
		if err != nil {
			return nil
		}
		changed := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
		if changed.After(last) && !changed.After(now) {
			last = changed
		}
		return nil
	})
	return last
}
