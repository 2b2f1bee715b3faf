package printable

import (
	"regexp"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// escapes matches the escape sequences of a terminal: control sequences such as colours, strings such as links, and the short ones.
// The dashboard's log panel removes the same.
var escapes = lazy.Regexp(`\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]PX^_][^\x07\x1b]*(?:\x07|\x1b\\)|[ -/]*[0-~])`)

// Matches reports whether a pattern matches a line as it was written, or as people see it: without escape sequences and a final \r.
func Matches(pattern *regexp.Regexp, line string) bool {
	if pattern.MatchString(line) {
		return true
	}

	seen := line
	if strings.Contains(line, "\x1b") {
		seen = escapes().ReplaceAllLiteralString(line, "")
	}
	seen = strings.TrimRight(seen, "\r")
	return len(seen) < len(line) && pattern.MatchString(seen)
}
