//go:build !linux

package tree

import (
	"io"
	"os"
)

// pathOnly opens a file for reading, since other systems lack O_PATH. They only pack a person's own files.
const pathOnly = os.O_RDONLY

func reopen(found *os.File) (io.ReadCloser, error) { return io.NopCloser(found), nil }

// Root returns an open directory as a root.
func Root(dir *os.File) (*os.Root, error) { return os.OpenRoot(dir.Name()) }
