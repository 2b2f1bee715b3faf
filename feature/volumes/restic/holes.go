package restic

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// This file writes files with holes.

// writeSparse adds files to the restored directory data. No link leads it out of that.
func (r Repository) writeSparse(ctx context.Context, snapshot, data string, files []sparseFile) error {
	root, err := os.OpenRoot(data)
	if err != nil {
		return err
	}
	defer root.Close()

	written := map[uint64]string{} // the first name of each file with hard links, by inode
	for _, f := range files {
		name := strings.TrimPrefix(f.path, "/data/")
		dir, err := root.Stat(path.Dir(name))
		if err != nil {
			return err
		}

		if first := written[f.Inode]; first != "" && f.Links > 1 {
			err = root.Link(first, name)
		} else {
			err = r.writeFile(ctx, snapshot, root, name, f)
		}
		if err != nil && !errors.Is(err, os.ErrExist) { // restic before 0.13 can't leave a file out, and has restored it
			return fmt.Errorf("restore %q: %w", name, err)
		}
		if f.Links > 1 {
			written[f.Inode] = name
		}

		if err := root.Chtimes(path.Dir(name), time.Time{}, dir.ModTime()); err != nil {
			return err
		}
	}
	return nil
}

// writeFile creates one file. restic checks each chunk that it reads.
func (r Repository) writeFile(ctx context.Context, snapshot string, root *os.Root, name string, f sparseFile) error {
	file, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()

	out := &holeWriter{file: file}
	err = r.runWith(ctx, "", &messages{}, out, "dump", "--no-lock", snapshot, f.path)
	if err = cmp.Or(out.err, err); err != nil {
		return err
	}
	if out.length != int64(f.Size) {
		return fmt.Errorf("restic has written %d of its %d bytes", out.length, f.Size)
	}
	return cmp.Or(file.Truncate(out.length), f.describe(file), root.Chtimes(name, f.Atime, f.Mtime))
}

// describe gives a file its owner, and then the attributes and the mode, parts of which a new owner would clear.
func (n node) describe(file *os.File) error {
	if err := file.Chown(n.UID, n.GID); err != nil {
		return err
	}

	_ = unix.Fremovexattr(int(file.Fd()), "system.posix_acl_access") // it has one only if its directory has a default
	for _, a := range n.Attributes {
		err := unix.Fsetxattr(int(file.Fd()), a.Name, a.Value, 0)
		if err != nil && !errors.Is(err, unix.ENOTSUP) { // restic ignores that too
			return fmt.Errorf("set the attribute %q: %w", a.Name, err)
		}
	}
	return file.Chmod(n.Mode)
}

// holeWriter writes an empty file from its beginning, and skips the blocks that have only zeros.
type holeWriter struct {
	file   *os.File
	length int64
	// err is the failure of a write. restic then only reports a broken pipe.
	err error
}

const blockSize = 4096

var zeroBlock [blockSize]byte

func (w *holeWriter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		block := rest[:min(len(rest), blockSize-int(w.length%blockSize))]
		if !bytes.Equal(block, zeroBlock[:len(block)]) {
			if _, w.err = w.file.WriteAt(block, w.length); w.err != nil {
				return len(p) - len(rest), w.err
			}
		}
		rest, w.length = rest[len(block):], w.length+int64(len(block))
	}
	return len(p), nil
}
