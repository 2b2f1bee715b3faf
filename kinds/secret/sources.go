package secret

import "strings"

// SetBy is the group of a secret's spec that says which kind of file has set each value. A value that a command has set has no entry.
const SetBy = "spec.setBy"

// Source is the origin of the values in an edit of a secret. It decides which other values go. With "", none goes.
type Source string

// The sources. [SetBy] records the first two.
const (
	// FromSpec means a file of specs. The values that an earlier one has set go.
	FromSpec Source = "spec"
	// FromHtpasswd means an htpasswd file. The users that an earlier one has set go.
	FromHtpasswd Source = "htpasswd"
	// AllValues means the whole secret, as from an editor or from Compose files. All other values go.
	AllValues Source = "all"
)

// IsRecorded reports whether [SetBy] records a source.
func (s Source) IsRecorded() bool { return s == FromSpec || s == FromHtpasswd }

// SourceOfNote returns the kind of file from which a change with a note may have come, or "" if a command has set one value.
// The commands of `peer secret` begin their notes with their names.
func SourceOfNote(note string) Source {
	switch command, rest, _ := strings.Cut(note, " "); {
	case command == "import":
		return FromHtpasswd
	case (command == "set" || command == "generate" || command == "rotate") && !strings.Contains(rest, " "):
		return ""
	}
	return FromSpec
}
