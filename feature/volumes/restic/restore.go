package restic

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// ErrNoSpace means that a snapshot does not fit into the file system that it is restored to.
var ErrNoSpace = errors.New("the backup does not fit")

// Restore writes the directory "data" of a snapshot into a directory, and verifies it. It may return [ErrNoSpace].
//
// A backup does not record holes, and restic before 0.15 restores none. So files that are mostly zeros are written here, with holes.
// That is slower, so files with fewer zeros get their holes only if the data does not fit otherwise.
func (r Repository) Restore(ctx context.Context, snapshot, into string) error {
	all, err := r.sparseFiles(ctx, snapshot)
	if err != nil { // the data may fit without holes, and restic reports a damaged backup by itself
		all = nil
	}

	hollow := slices.DeleteFunc(slices.Clone(all), func(f sparseFile) bool { return f.zeros < f.Size/2 })
	err = r.restore(ctx, snapshot, into, hollow)
	if !errors.Is(err, ErrNoSpace) || len(hollow) == len(all) {
		return err
	}

	if err := os.RemoveAll(filepath.Join(into, "data")); err != nil {
		return err
	}
	return r.restore(ctx, snapshot, into, all)
}

// restore lets restic write all files but the sparse ones, and then adds those.
func (r Repository) restore(ctx context.Context, snapshot, into string, sparse []sparseFile) error {
	args := []string{"restore", "--verify", "--no-lock", "--target=" + into, "--include=/data"}
	for _, f := range sparse {
		args = append(args, "--include=!"+literal.Replace(f.path))
	}
	if _, err := r.run(ctx, "", append(args, snapshot)...); err != nil {
		return withErrNoSpace(err)
	}

	data := filepath.Join(into, "data")
	if info, err := os.Lstat(data); err != nil || !info.IsDir() {
		return fmt.Errorf("the backup %s has no directory /data", snapshot)
	}
	return withErrNoSpace(r.writeSparse(ctx, snapshot, data, sparse))
}

// literal turns a path into a pattern of restic that matches only that path.
var literal = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// withErrNoSpace adds [ErrNoSpace] to the error of a full disk. restic has no exit code for it.
func withErrNoSpace(err error) error {
	if err != nil && strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return err
}
