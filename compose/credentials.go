package compose

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// isCredential reports whether a variable is a credential: by its name, by its form, or by the values that are built from it.
func (v *variables) isCredential(project *types.Project, name, text string) bool {
	if text == "" {
		return false
	}
	if confidential(name) || hasPassword(text) || reference.MatchString(text) || isMountedAsSecret(project, name) {
		return true
	}

	for whole, l := range v.lines {
		if slices.Contains(l.Uses, name) && isSecretPart(text, whole, l.value) {
			return true
		}
	}
	for at, o := range v.origins {
		s, isSelected := project.Services[at.service]
		if !isSelected {
			s = project.DisabledServices[at.service]
		}
		if slices.Contains(o.Uses, name) && isSecretPart(text, at.name, value(s.Environment[at.name])) {
			return true
		}
	}
	return false
}

func isMountedAsSecret(project *types.Project, name string) bool {
	for _, s := range project.Secrets {
		if s.Environment == name {
			return true
		}
	}
	return false
}

// isSecretPart reports whether a part of a named value is the password of a URL. If the name is that of a secret, any place counts.
func isSecretPart(part, name, whole string) bool {
	return strings.Contains(whole, ":"+part+"@") || (confidential(name) && strings.Contains(whole, part))
}

// hasPassword reports whether a text contains a password, whatever the name of its variable.
func hasPassword(text string) bool {
	return len(pod.PlainPasswords(api.Fields{app + "env.TEXT": api.Str(text)})) > 0
}
