package host

import (
	"context"

	"starling.dev/starling/api"
)

// DataProvider is a [Host] that gives containers the values of configs and secrets.
type DataProvider interface {
	// Values returns the given versions of the values of a config or secret. Both maps are by name.
	Values(ctx context.Context, source api.Key, versions map[string]string) (map[string]string, error)
	Data() Data
	// Signal sends a signal, such as "SIGHUP", to a container if it runs.
	Signal(ctx context.Context, podID, container, signal string) error
}

// Data holds files and environment variables for containers. It never writes them to a disk.
type Data interface {
	// Write creates or updates the data. It replaces each file atomically.
	Write(DataID, Content) error
	// MountDir returns the directory with the files of a mount.
	MountDir(id DataID, mount string) string
	// EnvFile returns the value for ContainerSpec.EnvFile.
	EnvFile(DataID) string
	// Prune removes all other data of the pod.
	Prune(podID string, keep []DataID) error
}

// DataID identifies the data that a container starts with. An old and a new container each have their own.
type DataID struct{ PodID, Container, Version string }

// Content is the data of one container.
type Content struct {
	Env map[string]string
	// Words maps the words of its commands that have references to their texts with the values.
	Words      map[string]string
	Mounts     map[string]map[string]string // files by mount and name
	Executable map[string][]string          // names of files by mount
	// Attributes holds those that differ from the defaults, by mount and name. They add directories and links.
	Attributes map[string]map[string]Attributes
}
