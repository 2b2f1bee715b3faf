package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
)

// A credential is stored like any other value. But it stays through a rollback, and through an apply that lacks it.

// minRecognized is the length from which a credential is recognized in other texts. A shorter one, such as postgres, may mean
// something else there.
const minRecognized = 12

// generatedName decides which values are generated. So it must not follow the changes of package secretname.
var generatedName = lazy.Regexp(`(?i)(password|passwd|secret|(^|_)(pass|key|key_base))$`)

// confidential reports whether a name alone says that its value is a credential.
func confidential(name string) bool {
	return generatedName().MatchString(name) || secretname.IsObvious(name, "a word")
}

// isNamedCredential reports whether the name or the form of a value says that it is a credential.
func isNamedCredential(name, text string) bool {
	return generatedName().MatchString(name) || secretname.IsCredential(name, text)
}

// isPassword reports whether a text of a Compose file is a password, which a spec must not show.
func isPassword(name, text string) bool {
	return !anyReference().MatchString(text) && secretname.IsObvious(name, text)
}

// isCredential reports whether a variable is a credential: by its name, by its form, or by the values that are built from it.
func (v *variables) isCredential(project *types.Project, name, text string) bool {
	is, isKnown := v.credentials[assignment{name, text}]
	if !isKnown {
		seems := text != "" && (isNamedCredential(name, text) || v.isUsedAsCredential(project, name, text))
		is = reference.MatchString(text) || (seems && !v.isPublic(name, text))
		v.credentials[assignment{name, text}] = is
	}
	return is
}

func (v *variables) isUsedAsCredential(project *types.Project, name, text string) bool {
	for _, s := range project.Secrets {
		if s.Environment == name {
			return true
		}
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
		whole := value(s.Environment[at.name])
		if !slices.Contains(o.Uses, name) {
			continue
		}
		isPassedOn := whole == text && v.isPasswordOfCommand(at.name, text)
		if isPassedOn || isSecretPart(text, at.name, whole) || standsForCredential(at.name, o.outline, name, text) {
			return true
		}
	}
	return v.isPasswordOfCommand(name, text)
}

// isPasswordOfCommand reports whether a command has a variable, of the files or of its container, in the place of a credential.
func (v *variables) isPasswordOfCommand(name, text string) bool {
	return slices.ContainsFunc(v.commands, func(outline string) bool { return standsForCredential("", outline, name, text) })
}

// standsForCredential reports whether a variable has the place of a credential in the outline of a named text, as after --requirepass.
func standsForCredential(name, outline, variable, value string) bool {
	const mark = "the~variable"
	if !strings.Contains(outline, envfile.Hole+variable+envfile.Hole) || !secretname.IsCredential("password", value) {
		return false
	}

	parts := strings.Split(outline, envfile.Hole)
	for i := 1; i < len(parts); i += 2 {
		if parts[i] == variable {
			parts[i] = mark
		}
	}
	text := strings.Join(parts, "")
	if text != mark {
		name = "" // a name such as AUTH says nothing about each part
	}
	return slices.Contains(secretname.Credentials(name, text), mark)
}

// isSecretPart reports whether a part of a named value is the password of a URL. If the name is that of a secret, any place counts,
// except in a path or a host.
func isSecretPart(part, name, whole string) bool {
	if strings.Contains(whole, ":"+part+"@") {
		return true
	}
	return confidential(name) && secretname.IsCredential("password", whole) && strings.Contains(urlHost().ReplaceAllString(whole, ""), part)
}

var urlHost = lazy.Regexp(`^https?://[^/@]*(/|$)`)

// addVariant records a value that a variable has at some place. Included projects may give one name several.
func (v *variables) addVariant(name, value string) {
	if value != "" && value != referenceTo(name) && !slices.Contains(v.variants[name], value) {
		v.variants[name] = append(v.variants[name], value)
	}
}

// storedName returns the name under which the secret has a value of a variable, if that is a credential.
func (v *variables) storedName(name, value string) string {
	place := slices.Index(v.variants[name], value) + 1
	if place > 0 && v.given[name] == referenceTo(name) { // the generated value comes first
		place++
	}
	if place <= 1 {
		return name
	}
	return fmt.Sprint(name, ".", place)
}

// collect finds the credentials that the files are given, also those that services get without a variable.
func (v *variables) collect(project *types.Project, scalars []scalar) {
	v.findShaping(scalars)
	for _, name := range slices.Sorted(maps.Keys(project.Secrets)) {
		if d := project.Secrets[name]; d.Environment != "" {
			v.addVariant(d.Environment, d.Content)
		}
	}

	for name, values := range v.variants {
		for _, text := range values {
			if v.isCredential(project, name, text) {
				v.secrets[v.storedName(name, text)] = text
			}
		}
	}
	for service, s := range project.Services {
		for name, given := range s.Environment {
			if at := (entry{service, name}); confidential(name) && len(v.origins[at].Uses) == 0 {
				v.secrets[at.whole()] = value(given)
			}
		}
	}
}

// storeVariants stores all values of the credentials, also of those that no selected service uses. An apply without the .env file
// then generates no others.
func (p *conversion) storeVariants() {
	for name, values := range p.vars.variants {
		for _, text := range values {
			if p.vars.isCredential(p.source, name, text) {
				p.sealVariable(name, text)
			}
		}
	}
}
