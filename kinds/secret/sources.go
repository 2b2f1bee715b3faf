package secret

// SetBy is the group of a secret's spec that says which kind of file has set each value. A value that a command has set has no entry.
const SetBy = "spec.setBy"

// Source says what the values in an edit of a secret are, and so which of the secret's other values go. With "", none goes.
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
