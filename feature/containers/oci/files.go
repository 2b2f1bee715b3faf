package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/tree"
)

// ReadFiles writes a file or directory of a running container as an archive. It needs no
// program in the container. It follows links as a process in the container would.
func (r *Runtime) ReadFiles(ctx context.Context, podID, container, name string, w io.Writer) error {
	return r.inFiles(ctx, podID, container, name, func(top *os.File) error {
		f, err := tree.Open(top, name)
		if err != nil {
			return err
		}
		defer f.Close()
		return tree.Pack(w, f, path.Base(path.Clean("/"+name)))
	})
}

// WriteFiles extracts an archive in a running container. If name is a directory, the
// content goes below it. Otherwise the content gets this name in the parent directory.
func (r *Runtime) WriteFiles(ctx context.Context, podID, container, name string, archive io.Reader) error {
	return r.inFiles(ctx, podID, container, name, func(top *os.File) error {
		into, as := name, ""
		dir, err := tree.Open(top, into, unix.O_DIRECTORY)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
			into, as = path.Split(path.Clean("/" + name))
			dir, err = tree.Open(top, into, unix.O_DIRECTORY)
		}
		if err != nil {
			return err
		}
		defer dir.Close()
		root, err := tree.Root(dir)
		if err != nil {
			return err
		}
		defer root.Close()
		return tree.Unpack(archive, root, as)
	})
}

// inFiles calls f with the root directory of a running container, unless access to a path in it would block.
func (r *Runtime) inFiles(ctx context.Context, podID, container, name string, f func(top *os.File) error) error {
	task, err := r.runningTask(r.in(ctx), podID, container)
	if err != nil {
		return err
	}
	loaded, err := r.client.LoadContainer(r.in(ctx), task.ID())
	if err != nil {
		return r.explain(err)
	}
	if err := checkMountsAt(ctx, r.cfg, loaded, name); err != nil {
		return err
	}
	top, err := os.OpenFile(procRoot(int(task.Pid())), unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return fmt.Errorf("reach the files of container %s: %w", container, err)
	}
	defer top.Close()
	return f(top)
}
