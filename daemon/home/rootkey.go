package home

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"starling.dev/starling/api"
)

// RefuseRootKey returns an error if a machine's data directory has the cluster's root key, which outranks every manager.
// A directory from an earlier format may have a copy.
func RefuseRootKey(data, machine string) error {
	copies, _ := fs.Glob(os.DirFS(data), "*/root.key") // the pattern is valid
	for _, name := range slices.Concat([]string{"root.key"}, copies) {
		file := filepath.Join(data, name)
		if _, err := os.Lstat(file); err == nil {
			return api.Errorf(api.Invalid, "%s has the cluster's root key, with which a thief could take over the cluster; "+
				"nothing was changed. Move %s off that machine to a safe place, and try again", machine, file)
		}
	}
	return nil
}

// EraseRootKey deletes the root key. It logs a failure.
func (h *Home) EraseRootKey() {
	if err := os.Remove(filepath.Join(h.cfg.Data, "root.key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.cfg.Logger.Warn("can't delete the retired root key", "error", err)
	}
}
