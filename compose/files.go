package compose

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/computer"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/secret"
)

// files is the content of a file or directory.
type files struct {
	content    map[string]string          // by relative path
	attributes map[string]host.Attributes // of files, links and directories; the top directory is "."
	executable []string
	setID      []string // the files that lose a setuid or setgid bit
	single     string   // its name, if it is a file
	missing    bool
	private    bool // it holds a private key or a .env file
}

const elsewhere = "put it into the image, or copy it to the machine and write its absolute path"

// mostFiles is the number of files that the spec of a pod may name.
const mostFiles = 100

// empty reports whether it is missing, or a directory with nothing in it.
func (f files) empty() bool { return len(f.content) == 0 && len(f.attributes) <= 1 }

// needsArchive reports whether the files don't fit into the object as text, or their names into the spec of a pod.
func (f files) needsArchive(key api.Key) bool {
	const pathBytes = 20
	size := 0
	for name, content := range f.content {
		if !utf8.ValidString(content) || strings.Contains(content, "\x00") || secret.Is(key) && strings.Contains(name, "/") {
			return true
		}
		size += pathBytes + len(name) + len(api.Str(content))
	}
	return size > api.MaxSpec || len(f.content) > mostFiles || len(f.unusual()) > mostFiles
}

// unusual returns the attributes that a mount would not have by default.
func (f files) unusual() map[string]host.Attributes {
	isParent := map[string]bool{}
	for name := range f.attributes {
		isParent[path.Dir(name)] = true
	}

	unusual := maps.Clone(f.attributes)
	maps.DeleteFunc(unusual, func(name string, a host.Attributes) bool {
		return a.UID == 0 && a.GID == 0 && (a.Mode == 0o644 || a.Mode == 0o755 || (a.Mode == fs.ModeDir|0o755 && isParent[name]))
	})
	return unusual
}

// top returns the attributes of the mounted file or directory itself, as the value of a mount's field.
func (f files) top() string {
	name := cmp.Or(f.single, ".")
	if a, ok := f.attributes[name]; ok {
		return api.List(config.FormatAttributes(map[string]host.Attributes{name: a})...)
	}
	return api.List()
}

// read reads a file or directory. It notes one that a link puts outside of the project, since the files don't show that.
func (s *service) read(source string) (files, error) {
	real, err := s.computer.EvalSymlinks(source)
	if errors.Is(err, fs.ErrNotExist) {
		return files{missing: true}, nil
	} else if err != nil {
		return files{}, err
	}
	project, _ := s.computer.EvalSymlinks(slashed(s.source.WorkingDir))
	written := relativeTo(s.source.WorkingDir, source)
	if filepath.Join(project, written) != real {
		s.note("%s leads to %s, which is stored in the cluster", written, real)
	}

	f, err := readFiles(s.computer, real)
	if isWindowsPath(s.source.WorkingDir) {
		f.assumeModes()
	}
	if len(f.setID) > 0 {
		s.note("%s is mounted without the setuid and setgid bits of files such as %s; put these into the image", written, f.setID[0])
	}
	return f, err
}

// assumeModes gives files from Windows, which has no modes, the usual ones of Linux. Scripts and programs are executable.
func (f *files) assumeModes() {
	f.executable = nil
	for _, name := range slices.SortedFunc(maps.Keys(f.attributes), inWalkOrder) {
		a, content := f.attributes[name], f.content[name]
		isProgram := strings.HasPrefix(content, "#!") || strings.HasPrefix(content, "\x7fELF")
		if isProgram {
			f.executable = append(f.executable, name)
		}

		switch {
		case a.Link != "":
			a.Mode, a.Link = fs.ModeSymlink|fs.ModePerm, strings.ReplaceAll(a.Link, `\`, "/")
		case a.Mode.IsDir() || isProgram:
			a.Mode = a.Mode.Type() | 0o755
		default:
			a.Mode = 0o644
		}
		f.attributes[name] = a
	}
}

// inWalkOrder compares paths by the order in which [fs.WalkDir] visits them.
func inWalkOrder(a, b string) int {
	return slices.Compare(strings.Split(a, "/"), strings.Split(b, "/"))
}

// readFiles follows no link that leaves a directory. As in Docker, such a link leads to a file of the container.
func readFiles(from computer.Access, source string) (files, error) {
	f, room := files{content: map[string]string{}, attributes: map[string]host.Attributes{}}, int64(config.MaxUnpacked)
	if info, err := from.Stat(source); err == nil && !info.IsDir() {
		source, f.single = filepath.Split(source)
	}
	root, err := from.OpenRoot(source)
	if err != nil {
		return files{}, err
	}
	defer root.Close()

	dir := root.FS()
	err = fs.WalkDir(dir, cmp.Or(f.single, "."), func(name string, entry fs.DirEntry, walked error) error {
		if walked != nil || entry.Name() == ".gitkeep" {
			return walked
		}
		if f.attributes[name], err = attributesOf(dir, name); err != nil {
			return err
		}

		// A link to a file of the directory gets its content too, which is all that a peer of version 0.1.0 mounts.
		info, err := fs.Stat(dir, name)
		hasContent := err == nil && info.Mode().IsRegular()
		if hasContent {
			room -= info.Size()
		}
		if room < 0 || len(f.attributes) >= config.MaxFiles {
			return fmt.Errorf("it has more than %s or %d files", api.FormatBytes(config.MaxUnpacked), config.MaxFiles)
		}
		if !hasContent {
			return nil
		}
		return f.add(dir, name, info.Mode())
	})
	if err != nil {
		return files{}, err
	}
	return f, nil
}

// add reads the content of a file.
func (f *files) add(dir fs.FS, name string, mode fs.FileMode) error {
	content, err := fs.ReadFile(dir, name)
	f.content[name] = string(content)
	if mode&0o100 != 0 {
		f.executable = append(f.executable, name)
	}
	if mode&(fs.ModeSetuid|fs.ModeSetgid) != 0 {
		f.setID = append(f.setID, name)
	}

	isEnv := path.Ext(name) == ".env" || strings.HasPrefix(path.Base(name), ".env.")
	f.private = f.private || isEnv || bytes.Contains(content, []byte("PRIVATE KEY-----"))
	return err
}

func attributesOf(dir fs.FS, name string) (a host.Attributes, err error) {
	info, err := fs.Lstat(dir, name)
	if err != nil {
		return a, err
	}

	a.Mode = info.Mode() & (fs.ModeType | fs.ModePerm | fs.ModeSticky)
	if info.IsDir() {
		a.Mode |= info.Mode() & fs.ModeSetgid
	}

	switch {
	case strings.Contains(name+" ", config.LinkArrow):
		return a, fmt.Errorf("the name %q contains an arrow", name)
	case a.Mode.Type() == fs.ModeSymlink:
		if a.Link, err = fs.ReadLink(dir, name); err != nil {
			return a, err
		}
	case !a.Mode.IsRegular() && !a.Mode.IsDir():
		return a, fmt.Errorf("%s is not a regular file", name)
	}

	header, err := tar.FileInfoHeader(info, a.Link) // it finds the owner on every system
	if err != nil {
		return a, err
	}
	a.UID, a.GID = header.Uid, header.Gid
	return a, nil
}
