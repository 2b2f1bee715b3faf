package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/feature/upgrade/releasetest"
)

func TestReleasesAreCheckedWithTheBuiltInOrAGivenKey(t *testing.T) {
	write := func(content []byte) string {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	public, private := releasetest.Keys(t)
	archive := func(arch string, program []byte) string {
		return write(releasetest.Archive(t, program, release.Sign(private, release.ID{Version: "1", Arch: arch}, program)))
	}
	amd, arm := archive("amd64", []byte("amd")), archive("arm64", []byte("arm"))
	text, _ := public.MarshalText()
	keyFile := write(text)

	for given, build := range map[string]command.Build{"": {ReleaseKey: public.String()}, keyFile: {}} {
		f := releaseFlags{files: []string{amd, arm}, keyFile: given}
		got, err := f.programs(build)
		if err != nil || string(got["amd64"]) != "amd" || string(got["arm64"]) != "arm" {
			t.Errorf("--release-key %q: got %q, %v", given, got, err)
		}
	}

}
