package filter

import (
	"net/http"
	"strings"

	"starling.dev/starling/kinds/site/routing"
)

// cutPrefix returns the rest of a request's path after a prefix, as the visitor has written it, and its query with the question mark.
// The decoded path must begin with the prefix. It fails if the rest begins within a segment, as after an escaped slash.
func cutPrefix(r *http.Request, prefix string) (rest, query string, ok bool) {
	rest = r.RequestURI
	if i := strings.IndexByte(rest, '?'); i >= 0 {
		rest, query = rest[:i], rest[i:]
	}

	for range len(prefix) {
		width := 1
		if strings.HasPrefix(rest, "%") {
			width = len("%2F")
		}
		rest = rest[min(width, len(rest)):]
	}
	return rest, query, rest == "" || rest[0] == '/'
}

func strip(w http.ResponseWriter, r *http.Request, prefix string) (ok bool) {
	rest, query, ok := cutPrefix(r, prefix)
	if !ok {
		refuse(w, http.StatusBadRequest, "the path %q is ambiguous", r.URL.Path)
		return false
	}

	r.RequestURI = "/" + strings.TrimPrefix(rest, "/") + query
	r.Header.Set("X-Forwarded-Prefix", prefix)
	return true
}

func redirect(w http.ResponseWriter, r *http.Request, to *routing.Redirect) {
	rest, query, ok := cutPrefix(r, to.From)
	if !ok {
		refuse(w, http.StatusBadRequest, "the path %q is ambiguous", r.URL.Path)
		return
	}

	location := to.To
	if rest = strings.TrimLeft(rest, `/\`); rest != "" { // a browser takes two of them for the beginning of a host
		location = strings.TrimSuffix(location, "/") + "/" + rest
	}

	status := http.StatusTemporaryRedirect
	if to.Permanent {
		status = http.StatusPermanentRedirect
	}
	w.Header().Set("Location", location+query)
	w.WriteHeader(status)
}
