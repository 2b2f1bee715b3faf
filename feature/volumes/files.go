package volumes

import (
	"errors"
	"io/fs"
	"path/filepath"

	"starling.dev/starling/kinds/host"
)

// HasFiles is [Store.HasFiles].
func (s *SyncStore) HasFiles(v host.Volume) (bool, error) { return s.store.HasFiles(v) }

// HasFiles reports whether a volume that this machine holds has a regular file.
func (s *Store) HasFiles(v host.Volume) (found bool, err error) {
	n := s.name(v.Key)
	r, err := n.read()
	if err != nil {
		return false, err
	}
	d, err := r.Held(v.Claim.Version(v.ID))
	if err != nil {
		return false, err
	}
	if err := n.mount(n.disk(d)); err != nil {
		return false, err
	}

	root := n.disk(d).data()
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist) && path != root: // a pod has just removed it
			return nil
		case err != nil:
			return err
		case entry.Type().IsRegular():
			found = true
			return filepath.SkipAll
		}
		return nil
	})
	return found, err
}
