package sites

import (
	"hash/maphash"
	"net/http"
	"path"
	"slices"
	"strings"

	"starling.dev/starling/internal/lazy"
)

// hostName matches plausible host names. Any visitor chooses the text, and a person will read it.
var hostName = lazy.Regexp(`^[a-z0-9.-]{1,253}$`)

// patternOf returns the value of [traffic.Outcome.Request].
func patternOf(r *http.Request) string {
	const mostParts = 6
	parts := strings.SplitN(r.URL.Path, "/", mostParts)
	private := false // whether an earlier part announces a secret
	for i, part := range parts {
		if isWord(part) && !private {
			has := func(word string) bool { return strings.Contains(part, word) }
			private = slices.ContainsFunc([]string{"token", "key", "hook", "reset", "invit", "confirm", "verif", "share"}, has)
			continue
		}
		parts[i] = "*"
		if ext := path.Ext(part); len(ext) <= len(".woff2") && isWord(ext) && !private {
			parts[i] += ext
		}
	}

	method := r.Method
	if !isWord(strings.ToLower(method)) {
		method = "*"
	}
	return method + " " + strings.Join(parts, "/")
}

// isWord reports whether a part of a path is short, in lower case, and has at most one digit, which does not begin it.
func isWord(part string) bool {
	const longest = 15
	digits := 0
	for i, c := range part {
		switch {
		case c >= '0' && c <= '9' && i > 0:
			digits++
		case (c < 'a' || c > 'z') && !strings.ContainsRune("._-", c):
			return false
		}
	}
	return len(part) <= longest && digits <= 1
}

var requestSeed = maphash.MakeSeed()

// hashOf identifies a request by its method and URL.
func hashOf(r *http.Request) uint64 {
	return maphash.Comparable(requestSeed, [...]string{r.Method, r.Host, r.RequestURI})
}
