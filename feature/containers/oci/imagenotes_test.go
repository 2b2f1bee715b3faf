package oci

import (
	"log/slog"
	"testing"
)

func TestAnImageNoteHoldsForItsResolutionAndItsPod(t *testing.T) {
	c := &Containers{&Runtime{cfg: Config{StateDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}}}
	c.NoteImage("p1", "app", "web:1 at restart 0", "sha256:old")
	c.NoteImage("p1", "app", "web:1 at restart 1", "sha256:new")

	for resolution, want := range map[string]string{"web:1 at restart 0": "", "web:1 at restart 1": "sha256:new"} {
		if got := c.NotedImage("p1", "app", resolution); got != want {
			t.Errorf("%s: got %q, want %q", resolution, got, want)
		}
	}

	if err := c.removePodFiles("p1"); err != nil {
		t.Fatal(err)
	}
	if got := c.NotedImage("p1", "app", "web:1 at restart 1"); got != "" {
		t.Errorf("the note %q has outlived its pod", got)
	}
}
