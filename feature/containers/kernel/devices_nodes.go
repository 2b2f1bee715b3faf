package kernel

import (
	"io/fs"
	"path"

	"starling.dev/starling/sched/device"
)

// maxReport is the most bytes in the names of one list. Every machine stores the lists of all others.
const maxReport = 12 << 10

// reportable returns how many names fit into a machine's status.
func reportable(names []string) int {
	size := 0
	for i, name := range names {
		size += len(name)
		if size > maxReport {
			return i
		}
	}
	return len(names)
}

// DeviceNodes returns the value of [device.FieldNodes] for the directory /dev. It returns nil rather than an incomplete list.
func DeviceNodes(dev fs.FS) (nodes []string) {
	err := fs.WalkDir(dev, ".", func(name string, entry fs.DirEntry, err error) error {
		node := path.Join("/dev", name)
		switch {
		case err != nil || name == ".":
			return err
		case device.Tracked(node):
			if isLinkToDir(dev, name, entry) {
				node += "/"
			}
			nodes = append(nodes, node)
		case entry.IsDir():
			return fs.SkipDir
		}
		return nil
	})
	if err != nil || reportable(nodes) < len(nodes) {
		return nil
	}
	return nodes
}

func isLinkToDir(dev fs.FS, name string, entry fs.DirEntry) bool {
	if entry.Type() != fs.ModeSymlink {
		return false
	}
	info, err := fs.Stat(dev, name)
	return err == nil && info.IsDir()
}
