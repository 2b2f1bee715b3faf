package install

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// File ensures that a file has a content. It replaces the file atomically, so running programs keep the one that they have.
func File(file string, content []byte, mode fs.FileMode) error {
	if have, _ := os.ReadFile(file); bytes.Equal(have, content) { // also repairs a file that a power cut has left empty
		return nil
	}

	next, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+"-")
	if err != nil {
		return err
	}
	defer os.Remove(next.Name())

	_, err = next.Write(content)
	if err := errors.Join(err, next.Chmod(mode), next.Close()); err != nil {
		return err
	}
	return os.Rename(next.Name(), file)
}
