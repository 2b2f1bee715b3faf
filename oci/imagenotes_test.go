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

func TestHasContainerUntilThePodIsRemoved(t *testing.T) {
	f := newFixture(t)
	has := func(name string) bool { return f.Containers().HasContainer(f.ctx, f.pod.ID, name) }

	f.ensure(app())
	if !has(app().Name) || has("other") {
		t.Errorf("it has the pod's container: %v; another one: %v", has(app().Name), has("other"))
	}

	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Fatal(err)
	}
	if has(app().Name) {
		t.Error("the container has outlived its pod")
	}
}
