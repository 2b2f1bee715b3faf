package digests

import (
	"fmt"
	"regexp"
	"strings"

	"starling.dev/starling/api"
)

// Locked returns a pod's spec with the digests that are known for a revision.
func (h *History) Locked(spec api.Fields, revision int64) api.Fields {
	spec = spec.Clone()
	for _, container := range spec.Keys("spec.containers") {
		source := SourceOf(spec, container)
		digest := h.Lookup(container, revision, source)
		if digest != "" && !strings.Contains(source.Image, "@") {
			spec[RefreshPath(container)] = api.Str(Lock(source.Refresh, revision, digest))
		}
	}
	return spec
}

// RefreshPath returns the path of a container's refresh.
func RefreshPath(container string) string {
	return api.Join("spec", "containers", container, "refresh")
}

// Lock returns the refresh that makes a pod run a digest. It names the revision, so that each revision also resets
// a pod that runs another one.
func Lock(refresh string, revision int64, digest string) string {
	return fmt.Sprintf("%s@%d=%s", refresh, revision, digest)
}

var lockSuffix = regexp.MustCompile(`@\d+=(sha\d+:[^@\s]+)$`)

// CutLock splits a refresh into the part that people wrote and the locked digest, which is "" if there is none.
func CutLock(value string) (refresh, digest string) {
	if !strings.Contains(value, "=sha") {
		return value, ""
	}
	match := lockSuffix.FindStringSubmatch(value)
	if match == nil {
		return value, ""
	}
	return strings.TrimSuffix(value, match[0]), match[1]
}
