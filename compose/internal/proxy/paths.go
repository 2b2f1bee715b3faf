package proxy

import (
	"regexp"
	"slices"
	"strings"
)

// Paths returns the beginnings of the paths that a router's rule names.
func Paths(rule string) (paths []string) {
	evaluate(rule, func(name string, args []string) truth {
		for _, arg := range args {
			if strings.HasPrefix(name, "path") {
				paths = append(paths, beginning(name, arg))
			}
		}
		return maybe
	})
	return paths
}

// MayTake reports whether a rule could take the requests for a path from other routers. It does not if a stranger can avoid it,
// such as by omitting a header. The root alone does not count either, since it is public by design.
func MayTake(rule, host, path string) bool {
	return no != evaluate(rule, func(name string, args []string) (result truth) {
		if slices.Contains([]string{"clientip", "header", "headers", "query"}, strings.TrimSuffix(name, "regexp")) {
			return no
		}
		if !strings.HasPrefix(name, "path") {
			return matchesHost(name, args, host)
		}

		for _, arg := range args {
			switch literal := beginning(name, arg); {
			case !strings.HasPrefix(path, literal), name == "path" && arg == "/":
			case name == "pathprefix" && literal == arg:
				result = yes
			default:
				result = max(result, maybe)
			}
		}
		return result
	})
}

// beginning returns the text with which all paths begin that an argument of a matcher accepts.
func beginning(matcher, arg string) string {
	if matcher != "pathregexp" {
		literal, _, _ := strings.Cut(arg, "{") // Traefik 2 has patterns in braces
		return literal
	}

	rest, anchored := strings.CutPrefix(arg, "^")
	pattern, err := regexp.Compile(rest)
	if !anchored || err != nil {
		return ""
	}
	literal, _ := pattern.LiteralPrefix()
	return literal
}

// CaddyPaths returns the beginnings of the paths that a block handles at one of its addresses, or "" for all.
func CaddyPaths(address string, block Settings) (paths []string) {
	if _, path, ok := strings.Cut(strings.ReplaceAll(address, "://", ""), "/"); ok {
		return caddyBeginnings([]string{"/" + path})
	}

	for setting, value := range block {
		directive, _, nested := strings.Cut(setting, ".")
		_, hasOwnLabel := block[directive]
		if !caddyHandler().MatchString(directive) || (nested && hasOwnLabel) {
			continue
		}

		matcher, _, _ := strings.Cut(value, " ")
		inline, isPath := strings.CutPrefix(block[matcher], "path ")
		switch {
		case nested:
			paths = append(paths, "")
		case isPath:
			paths = append(paths, caddyBeginnings(strings.Fields(inline))...)
		case block[matcher+".path"] != "":
			paths = append(paths, caddyBeginnings(strings.Fields(block[matcher+".path"]))...)
		default:
			paths = append(paths, caddyBeginnings([]string{matcher})...)
		}
	}
	slices.Sort(paths)
	return paths
}

func caddyBeginnings(patterns []string) (paths []string) {
	for _, pattern := range patterns {
		literal, _, _ := strings.Cut(pattern, "*")
		if !strings.HasPrefix(literal, "/") || literal == "/" {
			literal = ""
		}
		if pattern != "/" { // as in MayTake
			paths = append(paths, literal)
		}
	}
	return paths
}
