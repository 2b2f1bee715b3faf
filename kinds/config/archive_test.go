package config

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestArchiveKeepsBytesAndModes(t *testing.T) {
	want := map[string]string{"img/a.png": "\x89PNG\x00\xff", "run": "#!", "empty": ""}
	files, executable, err := Unpack(map[string]string{"a": Pack(want, []string{"run"})})
	if err != nil || !maps.Equal(files, want) || !slices.Equal(executable, []string{"run"}) {
		t.Errorf("got %q, %q, %v", files, executable, err)
	}
}

func TestHostileArchivesAreRefused(t *testing.T) {
	for want, archive := range map[string]string{
		"not a zip":          "text",
		"inside the archive": Pack(map[string]string{"../a": ""}, nil),
		"levels":             Pack(map[string]string{strings.Repeat("a/", 100) + "a": ""}, nil),
		"more than 32Mi":     Pack(map[string]string{"a": "a", "b": strings.Repeat("b", MaxUnpacked)}, nil),
	} {
		if _, _, err := Unpack(map[string]string{"a": archive}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
