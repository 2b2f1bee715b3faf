package secret

import (
	"strings"

	"starling.dev/starling/api"
)

// MountedPrefix begins the names of the secrets with the files that a Compose project mounts. They belong to the revision, like configs.
const MountedPrefix = "compose-"

// ArchiveSuffix ends the names of the secrets in which a Compose project has packed several files, or a binary or large one.
const ArchiveSuffix = "-zip"

// IsMounted reports whether a key is that of a secret with the files of a Compose project.
func IsMounted(key api.Key) bool { return Is(key) && strings.HasPrefix(key.Name, MountedPrefix) }
