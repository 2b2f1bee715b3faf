package backup

import (
	"compress/gzip"
	"encoding/gob"
	"io"
)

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
