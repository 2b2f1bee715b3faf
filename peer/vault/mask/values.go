package mask

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// maxSearched is the most bytes of one archive's files that are searched for credentials, the smallest files first.
const maxSearched = 1 << 20

// role says how a pod uses a value.
type role struct {
	valueName
	isArchive, isPassword bool
}

// credentialsIn returns the credentials in a value of a secret or a config.
func credentialsIn(r role, value string) []string {
	isVariable := secret.IsVariables(r.secret)
	switch {
	case isVariable && r.name == secret.Settings: // no container gets it
		return nil
	case !secret.Is(r.secret):
		return slices.Concat(secretname.Credentials(r.name, value), credentialsInArchive(value))
	case r.isArchive:
		return credentialsInArchive(value)
	case r.isPassword:
		return secretname.Credentials("password", value)
	case secret.IsMounted(r.secret) || (isVariable && secret.IsVersioned(r.name)):
		name, _, _ := strings.Cut(r.name, "@")
		return longParts(secretname.Credentials(name, value), value)
	}

	// A person has chosen to keep this value secret. So it is a credential, unless it is a word, a setting or a file of settings.
	found := longParts(secretname.Credentials(r.secret.Name+"_"+r.name, value), value)
	value = strings.TrimSpace(value)
	isWord := len(value) < wordyPiece && !strings.ContainsFunc(value, isNoLetter)
	if len(found) > 0 || isWord || len(value) < minValue || strings.Contains(value, "\n") || secretname.IsSetting(r.name) {
		return found
	}
	return secretname.Credentials("password", value)
}

// longParts drops the short credentials of a file. They are mostly words of its syntax, and would keep every quote from being shown.
func longParts(found []string, value string) []string {
	if !strings.Contains(strings.TrimSpace(value), "\n") {
		return found
	}
	return slices.DeleteFunc(found, func(part string) bool { return len(part) < minValue })
}

func credentialsInArchive(archive string) (found []string) {
	files, _, _ := config.Unpack(map[string]string{"archive": archive}) // no container gets the files of a damaged one
	names := slices.SortedFunc(maps.Keys(files), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(files[a]), len(files[b])), cmp.Compare(a, b))
	})

	searched := 0
	for _, name := range names {
		searched += len(files[name])
		if searched > maxSearched {
			break
		}
		found = append(found, longParts(secretname.Credentials(name, files[name]), files[name])...)
	}
	return found
}
