package docker

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// rebuilt answers as Docker 28 does with containerd's image store, after another build of the tag shop-web.
const rebuilt = `#!/bin/sh
case "$*" in
'image inspect shop-web') echo '[{"Id": "sha256:second", "Descriptor": {"digest": "sha256:second"}}]' ;;
'image inspect --platform=linux/arm64/v8 sha256:second') echo '[{"Id": "sha256:same", "Descriptor": {"digest": "sha256:same"}}]' ;;
*) echo 'No such image' >&2; exit 1 ;;
esac`

func TestARebuildCountsOnlyIfItHasTheManifestThatRuns(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "docker"), []byte(rebuilt), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)

	for _, tt := range []struct{ tag, manifest, want string }{
		{"shop-web", "sha256:same", "sha256:second"},
		{"shop-web", "sha256:earlier", "sha256:first"},
		{"shop-web", "", "sha256:first"},
		{"removed", "sha256:same", "sha256:first"},
	} {
		var c Container
		inspected := `{"Image": "sha256:first", "Config": {"Image": "` + tt.tag + `"}, "ImageManifestDescriptor": {"digest": "` + tt.manifest +
			`", "platform": {"os": "linux", "architecture": "arm64", "variant": "v8"}}}`
		if err := json.Unmarshal([]byte(inspected), &c); err != nil {
			t.Fatal(err)
		}
		if got := ImageOf(t.Context(), c); got != tt.want {
			t.Errorf("a container of %s with the manifest %q runs %s, want %s", tt.tag, tt.manifest, got, tt.want)
		}
	}
}
