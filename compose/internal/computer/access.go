package computer

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// ErrNotPasted is the answer for every file that pasted text names, whether the computer has it or not.
var ErrNotPasted = errors.New("was not pasted")

// Access reads the computer, or else only some texts. The zero value reads nothing.
type Access struct {
	local bool
	texts map[string]string // by clean path
}

// Local returns the access to the whole computer.
func Local() Access { return Access{local: true} }

// Pasted returns an access that opens only some texts, by their file names.
func Pasted(texts map[string]string) Access { return Access{texts: texts} }

// IsPasted reports whether the access reads only pasted texts.
func (a Access) IsPasted() bool { return !a.local }

// NotPasted returns [ErrNotPasted] for a path.
func NotPasted(path string) error { return fmt.Errorf("%s %w", path, ErrNotPasted) }

func guarded[T any](a Access, read func(string) (T, error), path string) (none T, err error) {
	if a.IsPasted() {
		return none, NotPasted(path)
	}
	return read(path)
}

// Open opens a file or a pasted text.
func (a Access) Open(path string) (io.ReadCloser, error) {
	if text, ok := a.texts[filepath.Clean(path)]; ok {
		return io.NopCloser(strings.NewReader(text)), nil
	}
	return guarded(a, os.Open, path)
}

// Stat is like [os.Stat].
func (a Access) Stat(path string) (fs.FileInfo, error) { return guarded(a, os.Stat, path) }

// Lstat is like [os.Lstat].
func (a Access) Lstat(path string) (fs.FileInfo, error) { return guarded(a, os.Lstat, path) }

// OpenRoot is like [os.OpenRoot].
func (a Access) OpenRoot(path string) (*os.Root, error) { return guarded(a, os.OpenRoot, path) }

// DirFS is like [os.DirFS].
func (a Access) DirFS(path string) (fs.FS, error) {
	if a.IsPasted() {
		return nil, NotPasted(path)
	}
	return os.DirFS(path), nil
}

// EvalSymlinks is like [filepath.EvalSymlinks].
func (a Access) EvalSymlinks(path string) (string, error) {
	return guarded(a, filepath.EvalSymlinks, path)
}

// Abs is like [filepath.Abs]. Pasted text has no working directory, so its paths stay as they are.
func (a Access) Abs(path string) (string, error) {
	if a.IsPasted() {
		return path, nil
	}
	return filepath.Abs(path)
}

// Home returns the user's home directory, or "".
func (a Access) Home() string {
	if a.IsPasted() {
		return ""
	}
	home, _ := os.UserHomeDir()
	return home
}

// Getenv returns a variable of the process, or "".
func (a Access) Getenv(name string) string {
	if a.IsPasted() {
		return ""
	}
	return os.Getenv(name)
}
