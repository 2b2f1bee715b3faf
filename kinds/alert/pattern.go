package alert

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"starling.dev/starling/api"
)

// pattern selects problems. An empty part matches everything.
type pattern struct{ kind, namespace, name, code string }

// parsePattern reads the forms of spec.only. It also accepts a problem's ID, whose part after the code it ignores.
func parsePattern(text string) (p pattern) {
	object, rest, _ := strings.Cut(text, ":")
	p.code, _, _ = strings.Cut(rest, ":")
	if object != strings.ToLower(object) && !strings.ContainsAny(text, "/:") {
		return pattern{code: text}
	}

	parts := strings.SplitN(object, "/", 3)
	p.kind = parts[0]
	switch len(parts) {
	case 2:
		p.name = parts[1]
	case 3:
		p.namespace, p.name = parts[1], parts[2]
	}
	return p
}

func matchesAny(patterns []string, object api.Key, code string) bool {
	return slices.ContainsFunc(patterns, func(text string) bool {
		p := parsePattern(text)
		return fits(p.kind, strings.ToLower(object.Kind)) && fits(p.namespace, object.Namespace) && fits(p.name, object.Name) &&
			fits(p.code, code)
	})
}

// fits reports whether a text matches one part of a pattern.
func fits(part, text string) bool {
	pieces := strings.Split(part, "*")
	if len(pieces) == 1 {
		return part == "" || part == text
	}

	rest, ok := strings.CutPrefix(text, pieces[0])
	for _, piece := range pieces[1 : len(pieces)-1] {
		var found bool
		_, rest, found = strings.Cut(rest, piece)
		ok = ok && found
	}
	return ok && strings.HasSuffix(rest, pieces[len(pieces)-1])
}

const (
	codeForm   = `[A-Z*][A-Za-z0-9*]*`
	objectForm = `[a-z0-9*]+(/[a-z0-9*.-]+){0,2}`
)

// checkPattern returns why a text can't match a problem, or "".
func checkPattern(c *api.Catalog, text string) string {
	if ok, _ := regexp.MatchString("^("+codeForm+"|"+objectForm+"(:"+codeForm+"(:.+)?)?)$", text); !ok {
		return fmt.Sprintf("%q selects no problem; write it as in ImageNotFound, volume, deployment/shop/web or machine/m1:DiskFull", text)
	}

	p := parsePattern(text)
	if k, isKind := c.KindByName(p.code); isKind && p.kind == "" && k.Name == p.code {
		return fmt.Sprintf("%s is not a code; write a kind in lower case: %s", text, strings.ToLower(text))
	}
	if p.kind == "" || strings.Contains(p.kind, "*") {
		return ""
	}

	switch k, known := c.KindByName(p.kind); {
	case !known && p.name == "" && p.code == "":
		return fmt.Sprintf("%q is neither a built-in kind nor a code; write an object with its kind, as in deployment/%s, "+
			"and a custom kind as in %s/*", text, text, text)
	case known && strings.ToLower(k.Name) != p.kind:
		return fmt.Sprintf("in %q, write the kind as %s", text, strings.ToLower(k.Name))
	}
	return ""
}
