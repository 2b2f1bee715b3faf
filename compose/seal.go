package compose

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/envfile"
	"starling.dev/starling/internal/lazy"
	"starling.dev/starling/internal/secretname"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
)

// This file replaces the parts of a text that come from outside the Compose files with references to the project's secret.

// dollar is the name of the value that stands for a $ before a reference, which would otherwise turn that into plain text.
const dollar = ".dollar"

var (
	// anyReference also matches the references that a person has put into a variable.
	anyReference = lazy.Regexp(`\$\{(?:config|secret)/[^:}]+:[^}]+\}`)
	notInValue   = lazy.Regexp(`[^\w.-]`)
)

// seal returns a text as a spec may show it. at names the setting that has it.
func (p *conversion) seal(at entry, text string, o origin) string {
	switch {
	case o.escapes && !o.isOpaque && o.fill(o.outline) == text && !strings.Contains(o.outline, "$${"):
		o.escapes, o.outline = false, p.escape(o.outline)
		return p.seal(at, o.fill(o.outline), o)
	case o.isLiteral() && isPassword(at.name, text):
		return p.sealWhole(at, text, nil)
	case o.isLiteral():
		return text
	case o.isOpaque || o.fill(o.outline) != text:
		return p.sealWhole(at, text, o.Uses)
	}

	parts := strings.Split(o.outline, envfile.Hole) // literals, with the names of variables between them
	for i := 1; i < len(parts); i += 2 {
		parts[i] = p.sealVariable(parts[i], o.values[parts[i]])
	}
	sealed := p.join(parts)
	if isPassword("", anyReference().ReplaceAllString(sealed, "")) { // the file itself has one
		return p.sealPieces(at, sealed, nil)
	}
	return sealed
}

// escape keeps the references to the project's secret that a Compose file has written with $$ from being replaced.
func (p *conversion) escape(outline string) string {
	p.store(dollar, "$")
	return reference.ReplaceAllStringFunc(outline, func(ref string) string { return referenceTo(dollar) + ref[1:] })
}

// join joins literals and references.
func (p *conversion) join(parts []string) (text string) {
	for _, part := range parts {
		if kept := strings.TrimRight(text, "$"); kept != text && strings.HasPrefix(part, "${") {
			p.store(dollar, "$")
			text = kept + strings.Repeat(referenceTo(dollar), len(text)-len(kept))
		}
		text += part
	}
	return text
}

// sealVariable returns the reference for the value of a variable.
func (p *conversion) sealVariable(name, value string) string {
	if value == "" || value == referenceTo(name) {
		return value
	}

	isCredential := p.vars.isCredential(p.source, name, value)
	stored, revealed := p.vars.storedName(name, value), p.vars.reveal(value)
	switch {
	case anyReference().MatchString(revealed):
		return p.sealPieces(entry{"variable", name}, revealed, nil)
	case !isCredential:
		return p.storeVersion(name, revealed)
	}
	p.store(stored, revealed)
	return referenceTo(stored)
}

// sealWhole seals a text whose structure is not known, such as a value of an env_file. uses lists the variables that it may contain.
// Their credentials keep their own references, so that a change of one reaches all its users.
func (p *conversion) sealWhole(at entry, text string, uses []string) string {
	if given, isVariable := p.vars.used[at.name]; isVariable && text != "" && p.vars.reveal(given) == p.vars.reveal(text) {
		return p.sealVariable(at.name, given)
	}

	for _, name := range unique(uses) {
		part := p.vars.used[name]
		before, after, _ := strings.Cut(text, part)
		isClear := strings.Count(text, part) == 1 && strings.Count(anyReference().ReplaceAllString(text, ""), part) == 1
		if isClear && p.vars.isCredential(p.source, name, part) {
			text = before + p.sealVariable(name, part) + after
		}
	}
	return p.sealPieces(at, text, uses)
}

// sealPieces seals the pieces of a text between its references.
func (p *conversion) sealPieces(at entry, text string, uses []string) string {
	references, name := anyReference().FindAllString(text, -1), at.whole()
	if len(references) > 0 {
		name += ".part"
	}

	var sealed strings.Builder
	for i, piece := range anyReference().Split(text, -1) {
		switch {
		case piece == "":
		case isNamedCredential(at.name, piece), p.vars.isPasswordOfCommand(at.name, piece), p.hasCredential(piece, uses):
			sealed.WriteString(p.storeCredential(name, piece))
		default:
			sealed.WriteString(p.storeVersion(at.name, piece))
		}
		if i < len(references) {
			sealed.WriteString(references[i])
		}
	}
	return sealed.String()
}

// hasCredential reports whether a text contains a credential of some variables.
func (p *conversion) hasCredential(text string, variables []string) bool {
	return slices.ContainsFunc(variables, func(name string) bool {
		value := p.vars.used[name]
		if !p.vars.isCredential(p.source, name, value) {
			return false
		}

		value = p.vars.reveal(value)
		contains := func(part string) bool { return strings.Contains(text, part) }
		return contains(value) || slices.ContainsFunc(secretname.Credentials(name, value), contains)
	})
}

// storeCredential stores a credential that is no variable, under the first name that this apply gives no other value.
func (p *conversion) storeCredential(name, value string) string {
	name = valueName(name)
	for n, free := 2, name; ; n, free = n+1, fmt.Sprint(name, ".", n) {
		if old := p.newValues().String(api.Child(secret.Values, free)); old == "" || old == value {
			p.store(free, value)
			return referenceTo(free)
		}
	}
}

// storeVersion stores a value that belongs to the revision, and returns its reference.
func (p *conversion) storeVersion(name, value string) string {
	name = secret.Versioned(valueName(name), p.vars.version(name+"="+value))
	p.store(name, value)
	return referenceTo(name)
}

// valueName returns a name that a reference can hold.
func valueName(name string) string {
	return notInValue().ReplaceAllString(name[:min(len(name), 200)], "_")
}

// sealWords returns the words of a command as a spec may show them.
func (s *service) sealWords(setting string, words []string) []string {
	words = slices.Clone(words)
	for i, word := range words {
		if o, isBuilt := s.vars.words[wordAt(s.in.Name, setting, i)]; isBuilt {
			words[i] = s.seal(entry{s.in.Name, setting}, word, o)
		}
	}
	return words
}

// generateMissing has the peer generate the values to which the specs refer, and that are neither given nor stored.
func (p *conversion) generateMissing() {
	for _, key := range p.Keys() {
		for _, use := range pod.SecretUses(p.Namespace, p.Objects[key]) {
			isCredential := secret.IsVariables(use.Secret) && use.Name != "" && secret.NamesCredential(use.Name)
			if isCredential && !p.newValues().Has(api.Child(secret.Values, use.Name)) {
				p.store(use.Name, "")
			}
		}
	}
}
