package datadir

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"starling.dev/starling/kinds/host"
)

// mountFiles is the desired content of a mount's directory. Names are relative, and that of the directory itself is ".".
type mountFiles struct {
	content    map[string]string
	attributes map[string]host.Attributes // of every name
	children   map[string][]string
}

// newMountFiles completes the attributes. By default, files belong to this process, and any user of a container can read them.
func newMountFiles(content map[string]string, executable []string, given map[string]host.Attributes) mountFiles {
	m := mountFiles{content: content, attributes: map[string]host.Attributes{}, children: map[string][]string{}}
	usual := func(mode fs.FileMode) host.Attributes {
		return host.Attributes{Mode: mode, UID: os.Geteuid(), GID: os.Getegid()}
	}

	for name := range content {
		m.attributes[name] = usual(0o644)
		if slices.Contains(executable, name) {
			m.attributes[name] = usual(0o755)
		}
	}
	for name, a := range given {
		if _, exists := content[name]; exists || !a.Mode.IsRegular() {
			m.attributes[name] = a
		}
	}
	maps.DeleteFunc(m.attributes, func(name string, _ host.Attributes) bool { return !fs.ValidPath(name) })

	// Every parent is a directory, so that nothing is written through a link.
	for _, name := range append(slices.Collect(maps.Keys(m.attributes)), ".") {
		for done := false; !done; done = name == "." {
			name = path.Dir(name)
			if !m.attributes[name].Mode.IsDir() {
				m.attributes[name] = usual(fs.ModeDir | 0o755)
			}
		}
	}

	for name := range m.attributes {
		if name != "." {
			m.children[path.Dir(name)] = append(m.children[path.Dir(name)], name)
		}
	}
	return m
}

// write makes the path at hold exactly the entry with a name, and those below it.
func (d Dir) write(at, temp string, m mountFiles, name string) error {
	a := m.attributes[name]
	if old, err := os.Lstat(at); err == nil && old.Mode().Type() != a.Mode.Type() {
		if err := os.RemoveAll(at); err != nil {
			return err
		}
	}

	switch a.Mode.Type() {
	case fs.ModeSymlink:
		return replaceLink(at, temp, a)
	case 0:
		return replace(at, temp, m.content[name], a)
	}

	if err := cmp.Or(os.MkdirAll(at, 0o700), own(at, a)); err != nil {
		return err
	}
	for _, child := range m.children[name] {
		if err := d.write(filepath.Join(at, path.Base(child)), temp, m, child); err != nil {
			return err
		}
	}
	return d.removeOthers(at, func(base string) bool {
		_, wanted := m.attributes[path.Join(name, base)]
		return wanted
	})
}

func own(at string, a host.Attributes) error {
	return cmp.Or(os.Lchown(at, a.UID, a.GID), os.Chmod(at, a.Mode))
}

// replace atomically replaces a file if its content differs.
func replace(file, temp, content string, a host.Attributes) error {
	if old, err := os.ReadFile(file); err == nil && string(old) == content {
		return own(file, a)
	}

	_ = os.Remove(temp) // an interrupted attempt may have left a link
	if err := cmp.Or(os.WriteFile(temp, []byte(content), 0o600), own(temp, a)); err != nil {
		return err
	}
	return os.Rename(temp, file)
}

func replaceLink(link, temp string, a host.Attributes) error {
	_ = os.Remove(temp)
	if err := cmp.Or(os.Symlink(a.Link, temp), os.Lchown(temp, a.UID, a.GID)); err != nil {
		return err
	}
	return os.Rename(temp, link)
}
