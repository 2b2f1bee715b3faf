package checks

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/base/lazy"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// This file finds variables that a program misses, or gets in the wrong form.

const variableName = `\b([A-Z][A-Z0-9]*(?:_[A-Z0-9]+)+)\b`

var (
	// lacksPassword matches a URL whose password is a reference.
	lacksPassword = lazy.Regexp(`://[^:/@]*:@`)
	// absence matches a complaint about a missing variable. One of its groups has the name.
	absence = lazy.Regexp(`(?i:^KeyError|\b(?:missing|required|undefined)[a-z ]{0,32})[:'" $]+` + variableName +
		`|` + variableName + `[a-z:'" ]{1,28}(?:(?:not|must be) (?:set|defined|provided)|unset|unbound|undefined|missing|required)\b`)
)

// missingVariable returns the remedy for a masked line that asks for a variable which the spec lacks, or false.
func missingVariable(c Container, line string) (finding.Remedy, bool) {
	groups := absence().FindStringSubmatch(line)
	if groups == nil {
		return finding.Remedy{}, false
	}
	name := groups[1] + groups[2]
	if _, set := c.Setup.Env[name]; set {
		return finding.Remedy{}, false
	}

	if near := api.Nearest(name, c.variables()); near != "" {
		return c.edit(fmt.Sprintf("{}.env has %s, but no %s. If it needs that variable, rename or add it with %%s.", near, name)), true
	}
	return c.edit(fmt.Sprintf("{}.env has no %s. If it needs that variable, add it with %%s.", name)), true
}

// encodedValue reports a variable whose value from a config or secret is base64 of a text, as Kubernetes wants it. That may be intended,
// so only `why` shows it.
func encodedValue(name string, v pod.Variable, value string) []finding.Finding {
	const shortest = 6 // bytes; a random password hardly ever decodes to so many printable ones
	if len(v.Sources) != 1 || strings.Contains(name, "64") {
		return nil
	}

	decoded, err := base64.StdEncoding.Strict().DecodeString(inserted(value, v.Text))
	text := strings.TrimSuffix(string(decoded), "\n")
	if err != nil || len(text) < shortest || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
		return nil
	}
	return []finding.Finding{{
		Code: pod.ValueSuspect, Severity: finding.Notice, Figures: map[string]string{"variable": name, finding.FigureEvidence: finding.ForWhy},
		Sentence: fmt.Sprintf("gets the variable %s from %s, and that looks like a text encoded in base64", name, v.Sources[0]),
		Remedy:   finding.Advise("Values are not decoded. Unless the program does that, set the plain value."),
	}}
}

// proxyForAll reports a proxy without exceptions. It also gets the requests for other pods, whose names it can't resolve.
func proxyForAll(c Container) []finding.Finding {
	names := c.variables()
	index := func(wanted string) int {
		return slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, wanted) })
	}
	i := index("HTTP_PROXY")
	if i < 0 || index("NO_PROXY") >= 0 || c.Setup.Env[names[i]].Text == "" {
		return nil
	}

	return []finding.Finding{{
		Code: pod.ValueSuspect, Severity: finding.Notice, Figures: map[string]string{finding.FigureEvidence: finding.ForWhy},
		Sentence: fmt.Sprintf("has the variable %s, but no NO_PROXY, so its requests to other pods also go to the proxy", names[i]),
		Remedy:   c.edit("If it calls other pods, list their names in {}.env.NO_PROXY with %s."),
	}}
}

// inserted returns the part of a value that a text lacks in one place, or "".
func inserted(value, text string) string {
	for at := range len(text) + 1 {
		if rest, ok := strings.CutPrefix(value, text[:at]); ok && strings.HasSuffix(rest, text[at:]) {
			return strings.TrimSuffix(rest, text[at:])
		}
	}
	return ""
}

// isQuoted reports whether a value is in quotes, as when a line of a shell script was copied.
func isQuoted(value string) bool {
	return len(value) > 2 && strings.ContainsAny(value[:1], `"'`) && strings.Index(value[1:], value[:1]) == len(value)-2
}
