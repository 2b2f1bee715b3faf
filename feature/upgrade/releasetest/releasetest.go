// Package releasetest makes release archives for tests.
package releasetest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"testing"
	"testing/fstest"

	"aead.dev/minisign"

	"starling.dev/starling/feature/upgrade/release"
)

// Keys returns a new pair of keys.
func Keys(t testing.TB) (minisign.PublicKey, minisign.PrivateKey) {
	t.Helper()
	public, private, err := minisign.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return public, private
}

// Archive returns an archive with a program and a signature.
func Archive(t testing.TB, program, signature []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&out, gzip.NoCompression)
	files := tar.NewWriter(zipped)
	content := fstest.MapFS{release.ProgramFile: {Data: program}, release.SignatureFile: {Data: signature}}
	if err := errors.Join(err, files.AddFS(content), files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
