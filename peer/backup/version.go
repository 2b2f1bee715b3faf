package backup

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
)

// ReadAll returns a decrypted backup. It refuses any other file after its first bytes, since that may have no end.
func ReadAll(from io.Reader) ([]byte, error) {
	var plain bytes.Buffer
	_, err := gzip.NewReader(io.TeeReader(from, &plain))
	if errors.Is(err, gzip.ErrHeader) {
		return nil, fmt.Errorf("this is not a file that `peer backup` wrote, or it is damaged: %w", err)
	}

	if err == nil {
		_, err = plain.ReadFrom(from)
	}
	if err != nil {
		return nil, fmt.Errorf("the backup is damaged or incomplete: %w", err)
	}
	return plain.Bytes(), nil
}

// VersionOf returns the version of the program that made a decrypted backup, or "" if its header is unreadable. It works on all
// systems, while only Linux can read the rest.
func VersionOf(from io.Reader) string {
	var header struct{ Version string }
	plain, err := gzip.NewReader(from)
	if err != nil || gob.NewDecoder(plain).Decode(&header) != nil {
		return ""
	}
	return header.Version
}
