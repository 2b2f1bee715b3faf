package proxy

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// Traefik's middleware redirectRegex replaces a pattern in the whole URL. This file finds the paths that the pattern names, and tries
// it on each, and on those around it.

// Redirect is a redirect as a site has it.
type Redirect struct {
	Path, To string
	Exact    bool
}

// Redirects returns the effect of redirectRegex within a scope, for HTTPS, or else for HTTP. ok is false if a site can't express it.
func Redirects(pattern, replacement string, within Scope) (list []Redirect, ok bool) {
	compiled, err := regexp.Compile(pattern)
	paths, plain := pathsInPattern(pattern)
	if err != nil || !plain || pattern == "" || replacement == "" {
		return nil, false
	}

	root := cmp.Or(within.Prefix, "/")
	paths = slices.DeleteFunc(append(paths, root), func(path string) bool { return !strings.HasPrefix(path, root) })
	slices.Sort(paths)
	paths = slices.Compact(paths)
	for _, scheme := range []string{"https://", "http://"} {
		list, ok = rewrite{compiled, replacement, scheme + within.Host}.redirects(paths)
		if !ok || len(list) > 0 {
			break
		}
	}
	return list, ok
}

// rewrite is redirectRegex for the URLs of one origin.
type rewrite struct {
	pattern             *regexp.Regexp
	replacement, origin string
}

// of returns where a request is sent, or "" if it is served. Within the origin, that is a path.
func (r rewrite) of(path string) string {
	to := r.pattern.ReplaceAllString(r.origin+path, r.replacement)
	if to == r.origin+path {
		return ""
	}
	if rest, ok := strings.CutPrefix(to, r.origin+"/"); ok {
		return "/" + rest
	}
	return to
}

// redirects returns those of some sorted paths.
func (r rewrite) redirects(paths []string) (list []Redirect, ok bool) {
	const below = "/any/path"

	for _, path := range paths {
		name := strings.TrimSuffix(path, "/")
		if slices.ContainsFunc(list, func(other Redirect) bool { return !other.Exact && other.Path == name }) {
			continue
		}
		to, deeper := r.of(path), r.of(name+below)

		// A redirect may keep visitors from a path. The site must then not serve other paths that the pattern matches.
		harmless := strings.HasPrefix(path, "/.well-known") || to == path+"/"
		loose := name != "" && (r.of(name+"-more") != "" || r.of(below+path) != "")
		switch {
		case loose && !harmless:
			return nil, false
		case to == "" && deeper == "":
		case to != "" && deeper == strings.TrimSuffix(to, "/")+below:
			list = append(list, Redirect{Path: path, To: to})
		case to != "" && (deeper == "" || harmless):
			list = append(list, Redirect{Path: path, To: to, Exact: true})
		default:
			return nil, false
		}
	}
	return list, true
}

// The placeholders in the texts of a pattern.
const (
	anyText  = "\x00"         // for .* and .+
	someText = "\x01"         // for any other part that can't match a slash
	unknown  = "/" + someText // for the rest; no plain path has it
)

// maxTexts bounds the texts of a pattern.
const maxTexts = 256

// pathsInPattern returns the paths that a pattern for URLs names. plain is false unless each is a text, which anything may follow.
func pathsInPattern(pattern string) (paths []string, plain bool) {
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, false
	}

	for _, text := range textsOf(tree) {
		host, path, hasPath := strings.Cut(strings.Replace(text, "://", "", 1), "/")
		path = strings.TrimSuffix(path, anyText)
		staysInHost := strings.Contains(text, "://") && !strings.Contains(strings.TrimRight(host, anyText), anyText)
		if strings.ContainsAny(path, anyText+someText+"?%") || (!hasPath && !staysInHost && text != anyText) {
			return nil, false
		}
		paths = append(paths, "/"+path)
	}
	return paths, true
}

// textsOf lists the texts that a pattern matches. A single dot stands for itself, as people mean it in URLs.
func textsOf(re *syntax.Regexp) (texts []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase == 0 {
			return []string{string(re.Rune)}
		}
	case syntax.OpAnyCharNotNL:
		return []string{"."}
	case syntax.OpEmptyMatch, syntax.OpBeginText, syntax.OpEndText:
		return []string{""}
	case syntax.OpStar, syntax.OpPlus:
		if re.Sub[0].Op == syntax.OpAnyCharNotNL {
			return []string{anyText}
		}
	case syntax.OpQuest:
		return append(textsOf(re.Sub[0]), "")
	case syntax.OpAlternate, syntax.OpCapture:
		for _, sub := range re.Sub {
			texts = append(texts, textsOf(sub)...)
		}
		return texts
	case syntax.OpConcat:
		return textsOfSequence(re.Sub)
	}
	if mayMatchSlash(re) {
		return []string{unknown}
	}
	return []string{someText}
}

func mayMatchSlash(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return true
	case syntax.OpCharClass:
		for bounds := range slices.Chunk(re.Rune, 2) {
			if bounds[0] <= '/' && '/' <= bounds[1] {
				return true
			}
		}
	}
	return slices.Contains(re.Rune, '/') || slices.ContainsFunc(re.Sub, mayMatchSlash)
}

func textsOfSequence(parts []*syntax.Regexp) []string {
	texts := []string{""}
	for _, part := range parts {
		var longer []string
		for _, end := range textsOf(part) {
			for _, text := range texts {
				longer = append(longer, text+end)
			}
		}
		if len(longer) > maxTexts {
			return []string{unknown}
		}
		texts = longer
	}
	return texts
}
