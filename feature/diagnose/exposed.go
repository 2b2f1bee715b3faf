package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/lifecycle/finding"
)

// minContained is the length from which a credential is recognized inside a longer text.
const minContained = 8

// text is a named value of an object: a variable, a command, a file, or a value of a secret.
type text struct {
	object      api.Key
	name, value string
	isVariable  bool
	credentials []string
}

// newText searches a text for its credentials. A reference to a secret or a config is none.
func newText(object api.Key, name, value string, isVariable bool) text {
	found := slices.DeleteFunc(secretname.Credentials(name, value), func(c string) bool { return strings.Contains(c, "${") })
	return text{object, name, value, isVariable, found}
}

// contains reports whether a text has a credential that is so distinct that this is no coincidence.
func (t text) contains(credential string) bool {
	isWord := !strings.ContainsFunc(credential, func(r rune) bool { return r < 'a' || r > 'z' }) && len(credential) < 2*minContained
	return len(credential) >= minContained && !isWord && strings.Contains(t.value, credential)
}

// namespace holds the texts of one namespace.
type namespace struct {
	// history has all that its specs and configs have ever had. current has those of today, and the values of its secrets.
	history, current []text
	// converted lists the configs that came from Compose files, and mounted the sources that its specs name today.
	converted, mounted []api.Key
}

// isOrphan reports whether a text is of a config that Compose files have left behind.
func (n namespace) isOrphan(t text) bool {
	return slices.Contains(n.converted, t.object) && !slices.Contains(n.mounted, t.object)
}

// nameOf returns the name under which a person knows the credentials of a text. That is the variable's, also for a command.
func (n namespace) nameOf(t text) string {
	if t.isVariable {
		return t.name
	}

	var names []string
	for _, v := range slices.Concat(n.current, n.history) {
		value := strings.TrimSpace(v.value)
		if v.isVariable && slices.Contains(v.credentials, value) && (t.contains(value) || slices.Contains(t.credentials, value)) {
			names = append(names, v.name)
		}
	}
	if len(names) == 0 {
		return t.name
	}
	return slices.Min(names) + " in " + t.name
}

// findings returns one finding for each object whose history shows a credential that is still in use.
func (n namespace) findings() (list []finding.Finding) {
	n.current = slices.DeleteFunc(slices.Clone(n.current), n.isOrphan)
	inUse := map[string]bool{}
	for _, t := range n.current {
		for _, credential := range t.credentials {
			inUse[credential] = true
		}
	}
	isUsed := func(credential string) bool {
		return inUse[credential] ||
			slices.ContainsFunc(n.current, func(t text) bool { return t.contains(credential) || strings.TrimSpace(t.value) == credential })
	}

	names, used := map[api.Key][]string{}, slices.Collect(maps.Keys(inUse))
	for _, t := range n.history {
		if slices.ContainsFunc(t.credentials, isUsed) || slices.ContainsFunc(used, t.contains) {
			names[t.object] = append(names[t.object], n.nameOf(t))
		}
	}

	for _, key := range slices.SortedFunc(maps.Keys(names), api.Key.Compare) {
		slices.Sort(names[key])
		list = append(list, finding.Finding{
			Object: key, Code: finding.CredentialExposed, Severity: finding.Warning, Details: finding.Details{Advice: true},
			Sentence: fmt.Sprintf("its history shows every viewer credentials that are still in use: %s",
				strings.Join(slices.Compact(names[key]), ", ")),
			Remedy: finding.Remedy{Text: "Change them where they are valid, and deploy the new ones from .env or a secret."},
		})
	}
	return list
}
