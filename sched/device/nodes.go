package device

import (
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// FieldNodes lists the paths below /dev in the status of a machine. A link to a directory ends with a slash. The field is missing
// if the paths are unknown.
const FieldNodes = "status.loops.inventory.devices"

// untracked matches the paths that all machines have, or that are many and change often.
var untracked = lazy.Regexp(`^/dev/((tty|vcs[au]?|loop|ram|nbd|drbd|dm-)[0-9p]*|pts|ptmx|shm|mqueue|hugepages|fd|std(in|out|err)|` +
	`char|block|cpu|core|console|null|zero|full|u?random|log|initctl|disk/by-(diskseq|loop-\w+)|\..*)(/|$)`)

// Tracked reports whether machines report a path. Each machine is taken to have all other paths.
func Tracked(path string) bool {
	return strings.HasPrefix(path, "/dev/") && !untracked().MatchString(path)
}

// Lacks reports whether a machine with these values of [FieldNodes] is known to lack a clean path.
func Lacks(nodes []string, path string) bool {
	covers := func(node string) bool {
		return node == path || (strings.HasSuffix(node, "/") && strings.HasPrefix(path+"/", node))
	}
	return len(nodes) > 0 && Tracked(path) && !slices.ContainsFunc(nodes, covers)
}
