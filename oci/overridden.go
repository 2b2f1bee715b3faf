package oci

import (
	"bytes"
	"io"
	"os"
	"path"
	"slices"
)

// comparedBytes is how much of a file is compared, besides its size.
const comparedBytes = 64 << 10

// Overridden returns some names, sorted, of regular files that the image has in a directory, and that are missing or different
// in the mount there.
func (c Running) Overridden(dir string) []string {
	image, ok := c.rootWithoutMounts()
	if !ok {
		return nil
	}
	return overriddenNames(image, procRoot(c.PID), dir)
}

func overriddenNames(image, container, dir string) []string {
	below, err := openDirBelow(image, dir)
	if err != nil {
		return nil
	}
	defer below.Close()

	listing, err := reopen(below)
	if err != nil {
		return nil
	}
	defer listing.Close()

	names, _ := listing.Readdirnames(hiddenEntries) // an empty directory is an error
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		size, start := beginningOf(image, path.Join(dir, name))
		mountedSize, mountedStart := beginningOf(container, path.Join(dir, name))
		return size <= 0 || (size == mountedSize && bytes.Equal(start, mountedStart))
	})
}

// beginningOf returns the size and the first bytes of a regular file below a root. The size of any other is -1.
func beginningOf(root, file string) (size int64, start []byte) {
	handle, err := openBelow(root, file)
	if err != nil {
		return -1, nil
	}
	defer handle.Close()

	var content *os.File
	info, err := handle.Stat()
	if err == nil && info.Mode().IsRegular() { // opening a pipe or a device could block
		content, err = reopen(handle)
	}
	if err != nil || content == nil {
		return -1, nil
	}
	defer content.Close()

	start, _ = io.ReadAll(io.LimitReader(content, comparedBytes)) // a part compares as different
	return info.Size(), start
}
