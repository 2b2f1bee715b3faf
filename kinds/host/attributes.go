package host

import (
	"context"
	"io/fs"
)

// Attributes describe a file, directory or symbolic link apart from its content. Their JSON is part of the hash by which
// a peer adopts running containers.
type Attributes struct {
	Mode     fs.FileMode // the type, the permissions, the sticky bit, and the setgid bit of a directory
	UID, GID int
	Link     string `json:",omitempty"` // the target of a symbolic link
}

// ImageVolumes keeps the directories for the VOLUMEs of a pod's images. They outlive
// [Containers.Remove], so that a pod that was stopped finds them again.
type ImageVolumes interface {
	// HasImageVolumes reports whether a pod has any.
	HasImageVolumes(podID string) bool
	// KeepImageVolumes makes a volume's directory their place. An empty one adopts those that the pod has, and its containers go on.
	// Containers that use other data than the volume's are removed. It is idempotent.
	KeepImageVolumes(ctx context.Context, podID, dir string) error
	// RemoveImageVolumes removes those of a pod, unless a volume keeps them. It is idempotent.
	RemoveImageVolumes(podID string) error
}

// RootRecord is the extended attribute of a volume's root with the mode and owner that it was last given. Containers
// can't see it, and it moves with the volume. A root whose record has any other text keeps its mode and owner.
const RootRecord = "trusted.starling.root"
