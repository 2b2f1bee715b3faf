//go:build system

package restic

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// smallDisk returns a directory that holds 8Mi.
func smallDisk(t *testing.T) string {
	dir := t.TempDir()
	must(t, unix.Mount("none", dir, "tmpfs", 0, "size=8m"))
	t.Cleanup(func() { must(t, unix.Unmount(dir, 0)) })
	return dir
}

// writeWithHole creates a file that begins with some random bytes, and ends with a hole.
func writeWithHole(t *testing.T, file string, data, length int64) {
	content := make([]byte, data)
	rand.Read(content)
	must(t, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, content, 0o600), os.Truncate(file, length))
}

func backUp(t *testing.T, dir string) (r Repository, id string) {
	r = Repository{Name: t.TempDir(), Secret: map[string]string{Password: "p"}, Cache: t.TempDir()}
	must(t, r.Open(t.Context(), true))
	id, err := r.Backup(t.Context(), dir, "m1", "id", false)
	must(t, err)
	return r, id
}

// wantEqual compares the content, mode, owner, links and time of all files.
func wantEqual(t *testing.T, from, to string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS(from), ".", func(name string, _ fs.DirEntry, err error) error {
		var want, got syscall.Stat_t
		must(t, err, syscall.Lstat(from+"/"+name, &want), syscall.Lstat(to+"/"+name, &got))
		isFile := want.Mode&syscall.S_IFMT == syscall.S_IFREG
		if got.Mode != want.Mode || got.Uid != want.Uid || got.Gid != want.Gid || got.Mtim != want.Mtim || (isFile && got.Nlink != want.Nlink) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}

		before, _ := os.ReadFile(from + "/" + name) // a directory has no content
		after, _ := os.ReadFile(to + "/" + name)
		if !bytes.Equal(before, after) {
			t.Errorf("%s: the %d restored bytes differ from the %d saved ones", name, len(after), len(before))
		}
		return nil
	}))
}

func TestSparseFilesFitAgain(t *testing.T) {
	from, into := t.TempDir()+"/data", smallDisk(t)
	const odd = `/queue/in"dex [1]*\ä`
	writeWithHole(t, from+odd, 5000, 20<<20)
	writeWithHole(t, from+`/queue/in"dex 1`, 10, 10)
	must(t, os.Link(from+odd, from+"/link"), os.Chown(from+odd, 7, 8), os.Chmod(from+odd, 0o750|fs.ModeSetuid))
	must(t, unix.Setxattr(from+odd, "trusted.note", []byte("kept"), 0), os.Chtimes(from+"/queue", time.Time{}, time.Unix(1e9, 0)))

	r, id := backUp(t, from)
	must(t, r.Restore(t.Context(), id, into))
	wantEqual(t, from, into+"/data")
	note := make([]byte, 4)
	if _, err := unix.Getxattr(into+"/data/link", "trusted.note", note); string(note) != "kept" {
		t.Errorf("the attribute is %q, %v; want kept", note, err)
	}
}

func TestSmallerHolesReturnIfTheSpaceIsNeeded(t *testing.T) {
	from, into := t.TempDir()+"/data", smallDisk(t)
	writeWithHole(t, from+"/image", 7<<20, 11<<20)
	r, id := backUp(t, from)
	must(t, r.Restore(t.Context(), id, into))
	wantEqual(t, from, into+"/data")
}

func TestASparseFileWithTooMuchDataDoesNotFit(t *testing.T) {
	from := t.TempDir() + "/data"
	writeWithHole(t, from+"/image", 9<<20, 30<<20)
	r, id := backUp(t, from)
	if err := r.Restore(t.Context(), id, smallDisk(t)); !errors.Is(err, ErrNoSpace) {
		t.Errorf("got %v, want ErrNoSpace", err)
	}
}
