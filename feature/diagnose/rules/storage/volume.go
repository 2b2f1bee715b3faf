package storage

import (
	"io/fs"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/container"
)

// Volume describes a volume at one look of its home. A part that the look has not read is zero, and fires no rule.
type Volume struct {
	Key api.Key
	// Owner is the object whose spec declares it, or "".
	Owner string
	// Size is in bytes; 0 means no limit. Full says that one of its steps already reports that it is full.
	Size int64
	Full bool
	// Mounts has the writable mounts of running containers.
	Mounts []Mount

	// Used is the size of its data without snapshots. With less than FullBelow free bytes, it counts as full.
	Used, FullBelow int64
	Inodes          container.Capacity
	// Top is its directory, and Entries has some files in that.
	Top     File
	Entries []File
	// Databases counts the data directories of database servers at its top. Loss is set once all of them were found gone.
	Databases int
	Loss      *Loss

	// Files is costly, and is read for `why`. It is zero if there are too many.
	Files Tree
}

// Mount is a container's writable mount of a volume.
type Mount struct {
	Of container.Ref
	// Field is the mount's path in the spec, and Path its directory in the container.
	Field, Path string
	// Batch says that the container is meant to end.
	Batch bool
	// User is that of the main process, or nil if it is unknown.
	User *User

	// Outdated names files of which the image has newer versions. Layer measures the container's files outside of its mounts, if the
	// volume is empty. Both are read for `why`.
	Outdated []string
	Layer    Tree
}

// User holds the credentials that decide a process's access to files.
type User struct {
	UID    uint32
	Groups []uint32
	// OverridesModes says that it has CAP_DAC_OVERRIDE.
	OverridesModes bool
}

// File is a directory or a regular file.
type File struct {
	Name     string
	Dir, ACL bool
	Mode     fs.FileMode // only the permissions
	UID, GID uint32
}

// Loss describes the look that found a volume's databases gone.
type Loss struct {
	Age time.Duration
	// Uptime is how long the writing container had run then, and Crashed says that it had failed since the look before.
	Uptime  time.Duration
	Crashed bool
}

// Tree is the disk space of a directory.
type Tree struct {
	Bytes int64
	// Largest is the relative path of a file or directory that has most of that, or "".
	Largest      string
	LargestBytes int64
}

// notable reports whether the files are worth mentioning.
func (t Tree) notable() bool { return t.Bytes >= 4<<20 }
