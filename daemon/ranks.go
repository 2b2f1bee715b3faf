package daemon

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/oci/imagestore"
)

// prepareDemotion checks that a machine can become a member. It gives the loaded images to a manager, since a member's tags don't count.
func prepareDemotion(ctx context.Context, data, machine string, images *imagestore.Store) error {
	if err := refuseRootKey(data, machine); err != nil {
		return err
	}
	if err := imagestore.PassImages(ctx, images); err != nil {
		return api.Errorf(api.Invalid, "%s stays a manager, because its loaded images would be lost: %w; "+
			"make room on another manager, or remove them with `peer image rm`", machine, err)
	}
	return nil
}

// refuseRootKey returns an error if a machine's data directory has the cluster's root key, which outranks every manager.
// A directory from an earlier format may have a copy.
func refuseRootKey(data, machine string) error {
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
