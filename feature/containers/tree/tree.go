package tree

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// Pack writes an open file or directory as a tar archive, under the given name.
func Pack(w io.Writer, f *os.File, name string) error {
	if info, err := f.Stat(); err != nil || !info.IsDir() {
		return PackFile(w, f, name)
	}
	root, err := Root(f)
	if err != nil {
		return err
	}
	defer root.Close()
	return PackDir(w, root, name)
}

// PackDir writes the directory root and everything below it to an archive, under the name
// as. It skips devices, pipes and sockets, which have no use elsewhere.
func PackDir(w io.Writer, root *os.Root, as string) error {
	archive := tar.NewWriter(w)
	err := fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return packEntry(archive, root, name, path.Join(as, name))
	})
	return errors.Join(err, archive.Close())
}

func packEntry(archive *tar.Writer, root *os.Root, name, as string) error {
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}
	switch {
	case info.IsDir():
		return packHeader(archive, info, "", as+"/")
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := root.Readlink(name)
		if err != nil {
			return err
		}
		return packHeader(archive, info, target, as)
	case !info.Mode().IsRegular():
		return nil
	}
	found, err := root.OpenFile(name, pathOnly, 0)
	if err != nil {
		return err
	}
	defer found.Close()
	return packFile(archive, found, as)
}

// PackFile writes an archive with one regular file, under the name as. The file may be
// opened with O_PATH.
func PackFile(w io.Writer, found *os.File, as string) error {
	archive := tar.NewWriter(w)
	return errors.Join(packFile(archive, found, as), archive.Close())
}

// packFile opens a file for reading only after it has checked that it is a regular file.
// Opening a pipe waits for a writer, and opening a device may have any effect.
func packFile(archive *tar.Writer, found *os.File, as string) error {
	info, err := found.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is neither a file nor a directory", as)
	}
	f, err := reopen(found)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := packHeader(archive, info, "", as); err != nil {
		return err
	}
	// If the file grows meanwhile, only its old size is copied. If it shrinks, CopyN fails.
	_, err = io.CopyN(archive, f, info.Size())
	return err
}

func packHeader(archive *tar.Writer, info fs.FileInfo, target, as string) error {
	h, err := tar.FileInfoHeader(info, target)
	if err != nil {
		return err
	}
	h.Name, h.Uname, h.Gname = as, "", ""
	return archive.WriteHeader(h)
}

// Unpack extracts an archive below root. Unless as is empty, it replaces the first element
// of each path. Existing files are replaced.
func Unpack(r io.Reader, root *os.Root, as string) error {
	archive := tar.NewReader(r)
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the archive: %w", err)
		}
		name := path.Clean(h.Name)
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the archive contains %q, which is outside the target directory", h.Name)
		}
		if as != "" {
			_, below, _ := strings.Cut(name, "/")
			name = path.Join(as, below)
		}
		if err := unpackEntry(archive, h, root, name); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
}

func unpackEntry(archive *tar.Reader, h *tar.Header, root *os.Root, name string) error {
	mode := fs.FileMode(h.Mode).Perm()
	switch h.Typeflag {
	case tar.TypeDir:
		if err := root.Mkdir(name, mode); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil
	case tar.TypeSymlink:
		if err := displace(root, name); err != nil {
			return err
		}
		return root.Symlink(h.Linkname, name)
	case tar.TypeReg:
		return unpackFile(archive, root, name, mode)
	}
	return fmt.Errorf("the archive contains an entry of type %q; only files, directories and links can be copied", h.Typeflag)
}

// unpackFile replaces an existing link itself, not the file that it points to.
func unpackFile(archive io.Reader, root *os.Root, name string, mode fs.FileMode) error {
	if err := displace(root, name); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, archive)
	return errors.Join(err, f.Close())
}

func displace(root *os.Root, name string) error {
	err := root.Remove(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
