package oci

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"starling.dev/starling/kinds/host"
)

var (
	_ host.ImageNotes = (*Containers)(nil)
	_ host.Lookup     = (*Containers)(nil)
)

func imageNote(c *Containers, podID, container string) string {
	return filepath.Join(c.podDir(podID), "images", container)
}

// NoteImage implements [host.ImageNotes]. The note is not synced: a power cut also ends the containers that it protects.
func (c *Containers) NoteImage(podID, container, resolution, digest string) {
	if !namePattern.MatchString(podID) || !namePattern.MatchString(container) || c.NotedImage(podID, container, resolution) == digest {
		return
	}

	path := imageNote(c, podID, container)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(path, []byte(digest+"\n"+resolution+"\n"), 0o644)
	}
	if err != nil {
		c.cfg.Logger.Warn("can't note a container's image", "pod", shortID(podID), "container", container, "error", err)
	}
}

// NotedImage implements [host.ImageNotes].
func (c *Containers) NotedImage(podID, container, resolution string) (digest string) {
	text, err := os.ReadFile(imageNote(c, podID, container))
	digest, noted, _ := strings.Cut(string(text), "\n")
	if err != nil || noted != resolution+"\n" {
		return ""
	}
	return digest
}

// HasContainer implements [host.Lookup].
func (c *Containers) HasContainer(ctx context.Context, podID, container string) bool {
	have, err := c.podRecords(c.in(ctx), podID)
	return err == nil && slices.ContainsFunc(have, func(r record) bool { return r.Container == container })
}
