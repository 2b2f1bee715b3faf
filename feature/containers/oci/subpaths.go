package oci

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/pkg/oci"

	"starling.dev/starling/kinds/host"
)

// pinsDir holds the pins of subpaths. It is apart from the pods' directories, whose removal must never descend into a volume.
func pinsDir(cfg Config) string { return filepath.Join(cfg.StateDir, "subpaths") }

// pinSubpaths mounts the subpaths of a container. It returns the pins, and the container's mounts with these as their sources.
// The caller removes the pins, also after an error.
func pinSubpaths(cfg Config, podID string, spec host.ContainerSpec) (pins []pinSubpath, mounts []host.Mount, err error) {
	mounts = slices.Clone(spec.Mounts)
	for i, m := range mounts {
		if m.Subpath == "" {
			continue
		}

		pin := pinSubpath{
			Volume: m.Source, Name: m.Subpath, Create: !spec.Isolation.DockerDefaults || !m.FromImage,
			At: filepath.Join(pinsDir(cfg), fmt.Sprintf("%s.%s.%d", podID, spec.Name, i)),
		}
		pins = append(pins, pin)
		if err := pin.Mount(); err != nil {
			return pins, nil, err
		}
		info, err := os.Stat(pin.At)
		if err != nil {
			return pins, nil, err
		}

		mounts[i].Source, mounts[i].FromImage = pin.At, m.FromImage && info.IsDir()
	}
	return pins, mounts, nil
}

// keepingSubpathOwners returns mounts whose subpaths keep the owner that a container has given them.
func keepingSubpathOwners(mounts []host.Mount) []host.Mount {
	mounts = slices.Clone(mounts)
	for i, m := range mounts {
		if m.Subpath != "" {
			mounts[i].Root = host.Attributes{}
		}
	}
	return mounts
}

// unpin removes pins once a task has its own mounts, or has failed to get them.
func unpin(cfg Config, pins []pinSubpath) {
	for _, pin := range pins {
		if err := removeSubpaths(pin.At); err != nil {
			cfg.Logger.Warn("a part of a volume stays mounted until its pod is removed", "error", err)
		}
	}
}

// removePins removes those pins of a pod that an interrupted peer has left.
func removePins(cfg Config, podID string) (err error) {
	entries, _ := os.ReadDir(pinsDir(cfg)) // most machines have no such directory
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), podID+".") {
			err = errors.Join(err, removeSubpaths(filepath.Join(pinsDir(cfg), e.Name())))
		}
	}
	return err
}

// pinsAnnotation has the JSON of a container's pins in its OCI spec. A label would be too short for many.
const pinsAnnotation = "starling.dev/subpaths"

// withPins records the pins for [pinAgain].
func withPins(pins []pinSubpath) oci.SpecOpts {
	if len(pins) == 0 {
		return oci.Compose()
	}
	text, _ := json.Marshal(pins) // strings marshal
	return oci.WithAnnotations(map[string]string{pinsAnnotation: string(text)})
}

// pinAgain mounts the subpaths of an existing container for another task.
func pinAgain(ctx context.Context, container containerd.Container) (pins []pinSubpath, err error) {
	spec, err := loadedSpec(ctx, container)
	if err != nil || spec.Annotations[pinsAnnotation] == "" {
		return nil, err
	}
	if err := json.Unmarshal([]byte(spec.Annotations[pinsAnnotation]), &pins); err != nil {
		return nil, fmt.Errorf("read the container's subpaths: %w", err)
	}

	for _, pin := range pins {
		err = errors.Join(err, pin.Mount())
	}
	return pins, err
}
