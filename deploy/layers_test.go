package deploy

import (
	"archive/tar"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"starling.dev/starling/kinds/host"
)

func TestAnArchiveWithTooManyLayersIsRefused(t *testing.T) {
	hex := strings.Repeat("a", 64)
	list := func(item string, n int) string { return strings.TrimSuffix(strings.Repeat(item+",", n), ",") }

	for _, layers := range []int{host.MaxLayers, host.MaxLayers + 1} {
		for format, files := range map[string]fstest.MapFS{
			"docker save": {"manifest.json": {Data: fmt.Appendf(nil, `[{"RepoTags": ["a:1"], "Layers": [%s]}]`, list(`"l"`, layers))}},
			"OCI": {
				"index.json":          {Data: fmt.Appendf(nil, `{"manifests": [{"digest": "sha256:%s"}]}`, hex)},
				"blobs/sha256/" + hex: {Data: fmt.Appendf(nil, `{"layers": [%s]}`, list("{}", layers))},
			},
		} {
			var archive strings.Builder
			if err := tar.NewWriter(&archive).AddFS(files); err != nil {
				t.Fatal(err)
			}
			name := filepath.Join(t.TempDir(), "image.tar")
			if err := os.WriteFile(name, []byte(archive.String()+strings.Repeat("\x00", 2048)), 0o600); err != nil {
				t.Fatal(err)
			}

			if err := CheckArchive(name); (err != nil) != (layers > host.MaxLayers) {
				t.Errorf("%s with %d layers: got %v", format, layers, err)
			}
		}
	}
}
