package proxy

import (
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// Path is one path, or all that begin with a text.
type Path struct {
	Text     string
	IsPrefix bool
}

// CoversAll reports whether every request has the path.
func (p Path) CoversAll() bool { return p.IsPrefix && len(p.Text) <= len("/") }

// IsPublic reports whether a path is public by design: the root alone, and the well-known ones.
func (p Path) IsPublic() bool {
	return p == Path{Text: "/"} || strings.HasPrefix(p.Text, "/.well-known")
}

// Paths returns the paths that a router's rule names.
func (r Rule) Paths() (paths []Path) {
	r.root.walk(false, func(call node, _ bool) {
		for _, arg := range call.args {
			named, _ := pathsOf(call.name, arg)
			paths = append(paths, named...)
		}
	})
	return paths
}

// MayTake reports whether a rule could take the requests for a path from other routers. It does not if a stranger can avoid it,
// such as by omitting a header.
func (r Rule) MayTake(host, path string) bool {
	covers := func(p Path) bool {
		return !p.IsPublic() && (p.Text == path || (p.IsPrefix && strings.HasPrefix(path, p.Text)))
	}

	return no != r.root.evaluate(func(name string, args []string) (result truth) {
		if slices.Contains([]string{"clientip", "header", "headers", "query"}, strings.TrimSuffix(name, "regexp")) {
			return no
		}
		if !strings.HasPrefix(name, "path") {
			return matchesHost(name, args, host)
		}

		for _, arg := range args {
			if named, matches := pathsOf(name, arg); slices.ContainsFunc(named, covers) {
				result = max(result, matches)
			}
		}
		return result
	})
}

// patternItem matches a character, an escape or a plain group of a regular expression.
const patternItem = `(?:[^|()\\?*{]|\\[^()]|\([^()\\]*\))`

// simplePattern matches an anchored regular expression for paths. Its groups are a text, maybe a choice of texts, and the rest.
var simplePattern = lazy.Regexp(`^\^((?:/\.well-known)?(?:[\w/-]|\\\.)*)(?:\((?:\?:)?([\w/|-]+)\))?((?:` + patternItem + `[?*{]*)*)$`)

// pathsOf returns paths that include all that an argument of a matcher accepts. matches says whether it accepts all below them.
func pathsOf(matcher, arg string) (paths []Path, matches truth) {
	text, _, hasPattern := strings.Cut(arg, "{") // Traefik 2 has patterns in braces
	switch {
	case matcher == "pathprefix" && !hasPattern:
		return []Path{{text, true}}, yes
	case matcher == "pathprefix", matcher == "path":
		return []Path{{text, hasPattern}}, maybe
	case matcher != "pathregexp":
		return nil, maybe
	}

	m := simplePattern().FindStringSubmatch(arg)
	if m == nil {
		return []Path{{IsPrefix: true}}, maybe
	}
	for choice := range strings.SplitSeq(m[2], "|") {
		paths = append(paths, Path{strings.ReplaceAll(m[1], `\`, "") + choice, m[3] != "$"})
	}
	return paths, max(maybe, truthOf(m[3] == ""))
}

// CaddyPaths returns the paths that a block handles at one of its addresses, on the ports of sites.
func CaddyPaths(address string, block Settings) (paths []Path) {
	_, path, hasPath := strings.Cut(strings.ReplaceAll(address, "://", ""), "/")
	if HasOtherPort(address) {
		return nil
	}
	if hasPath {
		return []Path{caddyPath("/" + path)}
	}

	for setting, value := range block {
		directive, _, nested := strings.Cut(setting, ".")
		_, hasOwnLabel := block[directive]
		matcher, _, _ := strings.Cut(value, " ")
		switch {
		case !caddyHandler().MatchString(directive), nested && hasOwnLabel:
		case nested:
			paths = append(paths, caddyPath("*"))
		case strings.HasPrefix(matcher, "@"):
			paths = append(paths, pathsOfMatcher(matcher, block)...)
		default:
			paths = append(paths, caddyPath(matcher))
		}
	}
	slices.SortFunc(paths, func(a, b Path) int { return strings.Compare(a.Text, b.Text) })
	return paths
}

// pathsOfMatcher returns the paths of a named matcher of Caddy. As in [Rule.MayTake], there are none if it needs a header.
func pathsOfMatcher(name string, block Settings) (paths []Path) {
	conditions := block.Below(name)
	inline, args, _ := strings.Cut(block[name], " ")
	conditions[inline] = args

	for condition, args := range conditions {
		switch strings.Trim(condition, "0123456789_") { // numbers order the labels
		case "header":
			if !strings.HasPrefix(args, "!") {
				return nil
			}
		case "path":
			for pattern := range strings.FieldsSeq(args) {
				paths = append(paths, caddyPath(pattern))
			}
		}
	}
	if len(paths) == 0 {
		return []Path{caddyPath("*")}
	}
	return paths
}

func caddyPath(pattern string) Path {
	text, _, isPrefix := strings.Cut(pattern, "*")
	if !strings.HasPrefix(text, "/") {
		return Path{IsPrefix: true}
	}
	return Path{text, isPrefix}
}
