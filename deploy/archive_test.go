package deploy

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// tarOf returns an archive. A content that begins with "-> " makes a symbolic link.
func tarOf(t *testing.T, files map[string]string) []byte {
	var out bytes.Buffer
	archive := tar.NewWriter(&out)
	for name, content := range files {
		if target, ok := strings.CutPrefix(content, "-> "); ok {
			check(t, archive.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}))
			continue
		}
		check(t, archive.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content))}))
		_, err := io.WriteString(archive, content)
		check(t, err)
	}
	check(t, archive.Close())
	return out.Bytes()
}

func TestEachLayerHasItsOwnCompression(t *testing.T) {
	var zipped bytes.Buffer
	zipper := gzip.NewWriter(&zipped)
	fmt.Fprint(zipper, "built")
	check(t, zipper.Close())
	packer, err := zstd.NewWriter(nil)
	check(t, err)

	want := []string{"loaded", "built", "pulled", "loaded"}
	var ids []string
	for _, content := range want {
		ids = append(ids, `"`+hash([]byte(content)).String()+`"`)
	}
	archive := filepath.Join(t.TempDir(), "image.tar")
	check(t, os.WriteFile(archive, tarOf(t, map[string]string{
		"manifest.json": `[{"Config": "config", "Layers": ["a/layer", "gzip", "zstd", "b/layer"]}]`,
		"config":        `{"rootfs": {"diff_ids": [` + strings.Join(ids, ",") + `]}}`,
		"a/layer":       "loaded", "gzip": zipped.String(), "zstd": string(packer.EncodeAll([]byte("pulled"), nil)), "b/layer": "-> ../a/layer",
	}), 0o600))

	image, err := openArchive(archive)
	check(t, err)
	defer image.file.Close()
	for i, layer := range image.layers {
		content, err := uncompressed(layer)
		check(t, err)
		if got, err := io.ReadAll(content); string(got) != want[i] {
			t.Errorf("layer %d has %q and %v, want %q", i, got, err, want[i])
		}
		check(t, content.Close())
	}
}
