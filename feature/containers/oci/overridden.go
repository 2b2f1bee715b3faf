package oci

import (
	"io/fs"
	"path"
	"slices"
)

// Overridden returns some names, sorted, of regular files that the image has in a directory, and of which the mount there has
// an earlier version. It opens none of them.
func (c Running) Overridden(dir string) []string {
	image, ok := c.rootWithoutMounts()
	if !ok {
		return nil
	}
	return overriddenNames(image, procRoot(c.PID), dir)
}

func overriddenNames(image, container, dir string) []string {
	return slices.DeleteFunc(namesBelow(image, dir), func(name string) bool {
		own := regularFile(image, path.Join(dir, name))
		if own == nil { // the container may have a share there, whose server may be down
			return true
		}
		mounted := regularFile(container, path.Join(dir, name))
		if mounted == nil {
			return true
		}
		age := mounted.ModTime().Compare(own.ModTime()) // a reproducible build gives all versions the same time
		return age > 0 || (age == 0 && own.Size() == mounted.Size())
	})
}

// regularFile describes a regular file below a root, or returns nil.
func regularFile(root, file string) fs.FileInfo {
	handle, err := openBelow(root, file)
	if err != nil {
		return nil
	}
	defer handle.Close()

	info, err := handle.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return info
}
