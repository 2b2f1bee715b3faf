package deploy

import (
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/compose"
)

// The script is as confined as Ubuntu's snap of docker: it can write to a pipe only.
func TestDockerSavesToAPipe(t *testing.T) {
	dir := t.TempDir()
	script := "#!/bin/sh\n[ -p /dev/stdout ] && [ \"$*\" = 'save shop:1' ] && printf layers"
	if err := os.WriteFile(filepath.Join(dir, "docker"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)

	archive, docker := filepath.Join(dir, "image.tar"), builder{Session: Session{Log: t.Output()}, program: "docker"}
	if err := docker.write(t.Context(), compose.Build{Image: "shop:1"}, archive, "save", "shop:1"); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(archive); string(got) != "layers" {
		t.Errorf("the archive holds %q, %v", got, err)
	}
}
