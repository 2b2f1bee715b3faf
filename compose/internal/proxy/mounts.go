package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/internal/textfile"
)

// maxFile is the most bytes in a file of settings.
const maxFile = 1 << 20

// errNotMounted means that no mount provides a file. The image may have it.
var errNotMounted = errors.New("no mount provides it")

// mount is a file or directory in a container. If it has neither a source nor a content, it can't be read, like a volume.
type mount struct{ target, source, content string }

// mounts returns the container's mounts, the deepest first.
func (c Container) mounts() (list []mount) {
	for _, v := range c.Service.Volumes {
		m := mount{target: path.Clean(v.Target)}
		if v.Type == types.VolumeTypeBind {
			m.source = v.Source
		}
		list = append(list, m)
	}

	add := func(dir string, use types.FileReferenceConfig, d types.FileObjectConfig) {
		content := cmp.Or(d.Content, c.Project.Environment[d.Environment])
		list = append(list, mount{absolute(dir, cmp.Or(use.Target, use.Source)), d.File, content})
	}
	for _, use := range c.Service.Configs {
		add("/", types.FileReferenceConfig(use), types.FileObjectConfig(c.Project.Configs[use.Source]))
	}
	for _, use := range c.Service.Secrets {
		add("/run/secrets", types.FileReferenceConfig(use), types.FileObjectConfig(c.Project.Secrets[use.Source]))
	}

	slices.SortStableFunc(list, func(a, b mount) int { return len(b.target) - len(a.target) })
	return list
}

func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join("/", dir, name)
}

func isWithin(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }

// locate returns the part of a mount that is at a path of the container.
func (c Container) locate(name string) (mount, error) {
	name = absolute(c.Service.WorkingDir, name)
	for _, m := range c.mounts() {
		switch {
		case !isWithin(name, m.target):
			continue
		case m.content != "":
			return m, nil
		case m.source == "":
			return m, fmt.Errorf("the content of %s is not in the project", m.target)
		}

		if _, err := c.Computer.Stat(m.source); err != nil {
			return m, err
		}
		return mount{target: name, source: filepath.Join(m.source, strings.TrimPrefix(name, m.target))}, nil
	}

	if len(c.Service.VolumesFrom) > 0 {
		return mount{}, fmt.Errorf("%s may come from volumes_from", name)
	}
	return mount{}, fmt.Errorf("%s: %w", name, errNotMounted)
}

// readFile returns the text of a file of the container.
func (c Container) readFile(name string) (string, error) {
	m, err := c.locate(name)
	if err != nil || m.content != "" {
		return m.content, err
	}

	if _, err := c.Computer.Lstat(m.source); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s: %w", name, errNotMounted)
	}
	if info, err := c.Computer.Stat(m.source); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", m.source)
	}
	file, err := c.Computer.Open(m.source)
	if err != nil {
		return "", err
	}
	defer file.Close()

	data, err := textfile.Read(m.source, file, maxFile)
	if err != nil {
		return "", err
	}
	return textfile.Decode(m.source, data)
}

// filesBelow returns the paths of the files in a directory of the container, at any depth.
func (c Container) filesBelow(dir string) (names []string, err error) {
	dir = absolute(c.Service.WorkingDir, dir)

	var roots []string
	for _, m := range c.mounts() {
		if isWithin(m.target, dir) {
			roots = append(roots, m.target)
		}
	}
	if _, err := c.locate(dir); len(roots) == 0 || !errors.Is(err, errNotMounted) {
		roots = append(roots, dir)
	}

	for _, root := range roots {
		found, err := c.filesOfMount(root)
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// filesOfMount is like filesBelow, but ignores deeper mounts. root may be a file.
func (c Container) filesOfMount(root string) (names []string, err error) {
	m, err := c.locate(root)
	if err != nil {
		return nil, err
	}
	if info, err := c.Computer.Stat(m.source); m.content != "" || (err == nil && !info.IsDir()) {
		return []string{root}, nil
	}

	dir, err := c.Computer.DirFS(m.source)
	if err != nil {
		return nil, err
	}
	err = fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return fmt.Errorf("list %s: %w", m.source, err)
		}
		if !entry.IsDir() {
			names = append(names, path.Join(root, name))
		}
		return nil
	})
	return names, err
}
