package finding

import (
	"path"
	"regexp"

	"starling.dev/starling/internal/base/secretname"
)

// absolutePath has a group for a path that is no part of a URL or a date.
var absolutePath = regexp.MustCompile(`(?:^|[\s"'=(\[‘])(/[\w.@+-][\w.@+/-]*)`)

// FileIn returns the last absolute path in a line of output, or "". An earlier one is often that of the program.
func FileIn(line string) string {
	all := absolutePath.FindAllStringSubmatch(line, -1)
	if len(all) == 0 {
		return ""
	}
	return path.Clean(all[len(all)-1][1])
}

// MayShowCredential reports whether a text may have a password or a token. The masks know only the cluster's secrets.
func MayShowCredential(text string) bool { return secretname.MayOccurIn(text) }
