package mask

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// valueName names a value of a secret. An empty name stands for all its values.
type valueName struct {
	secret api.Key
	name   string
}

// uses describes a pod's credentials, over all revisions of its spec.
type uses struct {
	// given holds the values that a container gets. archives holds those whose files it gets, and passwords those that a spec uses as one.
	given, archives, passwords map[valueName]bool
	// configs holds those that a container gets. Earlier releases stored mounted files in them.
	configs map[api.Key]bool
	// literal holds the credentials that a spec has in clear text.
	literal []string
	// public holds the words of the namespace and the images.
	public []string
}

func has(set map[valueName]bool, v valueName) bool { return set[v] || set[valueName{secret: v.secret}] }

func usesOf(namespace string, specs []api.Fields) uses {
	u := uses{given: map[valueName]bool{}, archives: map[valueName]bool{}, passwords: map[valueName]bool{}}
	u.configs, u.public = map[api.Key]bool{}, []string{namespace}
	for _, spec := range specs {
		for _, source := range pod.Sources(namespace, spec) {
			if !secret.Is(source) {
				u.configs[source] = true
			}
		}
		for _, use := range pod.SecretUses(namespace, spec) {
			v := valueName{use.Secret, use.Name}
			u.given[v] = true
			u.archives[v] = u.archives[v] || use.Unpacked
		}

		for _, name := range spec.Keys("spec.containers") {
			at := api.Child("spec.containers", name)
			u.public = append(u.public, strings.FieldsFunc(spec.String(at+".image"), isNoLetter)...)
			u.read(namespace, "", strings.Join(slices.Concat(spec.Strings(at+".command"), spec.Strings(at+".args")), " "))
			for variable, text := range spec.Map(at + ".env") {
				u.read(namespace, variable, text)
			}
		}
	}
	return u
}

var reference = regexp.MustCompile(`\$\{(secret|config)/([^:}]+):([^}]+)\}`)

// read notes the credentials in a variable or a command. A reference in the place of one names a password, whatever its own name.
func (u *uses) read(namespace, name, text string) {
	named := map[string][]string{} // the groups of each reference, by the word that stands for it
	text = reference.ReplaceAllStringFunc(text, func(found string) string {
		word := fmt.Sprintf("ref~%d~", len(named))
		named[word] = reference.FindStringSubmatch(found)
		return word
	})

	for _, credential := range secretname.Credentials(name, text) {
		isLiteral := true
		for word, m := range named {
			if !strings.Contains(credential, word) {
				continue
			}
			isLiteral = false
			if m[1] == "secret" {
				u.passwords[valueName{secret.Key(namespace, m[2]), m[3]}] = true
			}
		}
		if isLiteral && len(credential) >= minValue {
			u.literal = append(u.literal, credential)
		}
	}
}

func isNoLetter(r rune) bool { return r < 'a' || r > 'z' }

// commonWords are frequent both in logs and as the passwords of examples.
var commonWords = []string{"password", "postgres", "production", "database", "localhost"}

// isPublic reports whether a credential is a word that logs have anyway. Its mask would garble them, and so give it away.
func (u uses) isPublic(credential string) bool {
	return slices.Contains(commonWords, credential) || slices.Contains(u.public, credential)
}
