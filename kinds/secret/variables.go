package secret

import (
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/lazy"
)

// Variables is the name of the secret in which a Compose project stores the values that come from outside its files.
//
// A credential has the name of its variable, so all revisions get its newest value. Any other value is versioned: it has a new name
// whenever it changes, so it belongs to the specs that refer to it.
const Variables = "variables"

// Settings is the name of its value with the lines and files that later applies may need.
const Settings = ".settings"

var (
	versionedName      = lazy.Regexp(`@[0-9a-f]+$`)
	versionedReference = lazy.Regexp(`\$\{secret/` + Variables + `:([^}]*@[0-9a-f]+)\}`)
)

// IsVariables reports whether a key is that of a project's secret [Variables].
func IsVariables(key api.Key) bool { return Is(key) && key.Name == Variables }

// Versioned returns the name for one version of a value of [Variables]. The version has hexadecimal digits.
func Versioned(name, version string) string { return name + "@" + version }

// IsVersioned reports whether a name is a result of [Versioned].
func IsVersioned(name string) bool { return versionedName().MatchString(name) }

// NamesCredential reports whether a value of [Variables] with this name is a credential.
func NamesCredential(name string) bool { return !IsVersioned(name) && !strings.HasPrefix(name, ".") }

// VersionsIn returns the names of the versioned values to which some fields refer. It may repeat some.
func VersionsIn(f api.Fields) (names []string) {
	for _, path := range f.Paths() {
		for _, m := range versionedReference().FindAllStringSubmatch(f[path], -1) {
			names = append(names, m[1])
		}
	}
	return names
}
