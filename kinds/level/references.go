package level

import (
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
)

// commandFields are the patterns of the fields that a container executes. A peer below [Privacy] passes their references on as text.
var commandFields = []string{
	"spec.containers.*.command", "spec.containers.*.args", "spec.containers.*.probes.*.exec",
	"spec.containers.*.postStart", "spec.containers.*.preStop",
}

var reference = lazy.Regexp(`[^$]\$\{(?:config|secret)/`)

// SinceValue returns the level that a peer needs for the value of a field that it knows, or 0 if all peers understand it.
func SinceValue(path, value string) int {
	if path == "spec.restart" && value == `"on-interruption"` {
		return Privacy
	}
	if !strings.Contains(value, "${") || !reference().MatchString(value) {
		return 0
	}
	if slices.ContainsFunc(commandFields, func(pattern string) bool { return api.Covers(pattern, path) }) {
		return Privacy
	}
	return 0
}
