package sites

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// dotDot matches a segment that some servers take for the parent directory.
	dotDot = regexp.MustCompile(`[/\\]\.\.([/\\;]|$)`)
	// parameters matches what servlet containers remove from a segment.
	parameters = regexp.MustCompile(`;[^/]*`)

	keepSlashes = strings.NewReplacer("%2F", "%252F", "%2f", "%252f")
)

// ambiguous reports whether a pod, which gets a path unchanged, may resolve it to one that its route doesn't cover.
func (s Site) ambiguous(r *http.Request, route Route) bool {
	asked := cmp.Or(r.URL.Path, "/")
	if strings.Contains(asked, "..") && dotDot.MatchString(asked) {
		return true
	}
	if clean, _ := s.match(cleanPath(asked), false); clean.Path != route.Path {
		return true
	}
	if !slices.ContainsFunc(s.Routes, func(r Route) bool { return r.Options.Guarded() }) {
		return false
	}

	// Fewer servers read a path in these ways. That matters only if it gets a request past a guard.
	for _, reading := range readings(r) {
		for _, fold := range []bool{false, true} {
			if other, _ := s.match(cleanPath(reading), fold); other.Path != route.Path && other.Options.Guarded() {
				return true
			}
		}
	}
	return false
}

// cleanPath is like [path.Clean], but keeps a final slash, which a partial route may need.
func cleanPath(asked string) string {
	clean := path.Clean(asked)
	if clean != "/" && strings.HasSuffix(asked, "/") {
		return clean + "/"
	}
	return clean
}

// readings returns the paths that servers may see in a request: with or without decoding slashes, taking backslashes for slashes, and
// removing parameters.
func readings(r *http.Request) []string {
	raw, _, _ := strings.Cut(r.RequestURI, "?")
	segments, _ := url.PathUnescape(keepSlashes.Replace(raw)) // the server has checked the escapes

	list := []string{"/" + r.URL.Path, segments}
	for _, p := range list {
		list = append(list, strings.ReplaceAll(p, `\`, "/"))
	}
	for _, p := range list {
		list = append(list, parameters.ReplaceAllString(p, ""))
	}
	return slices.Compact(list)
}
