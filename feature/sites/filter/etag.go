package filter

import (
	"net/http"
	"strings"
)

// gzipMark ends the strong ETag of a response that the site has compressed. Other bytes need another tag, and a weak one would
// never pass If-Match. It differs from the -gzip that some pods add themselves.
const gzipMark = `-site-gzip"`

// markTag marks the ETag of a response, unless it is weak.
func markTag(h http.Header) {
	tag, closed := strings.CutSuffix(h.Get("Etag"), `"`)
	if closed && strings.HasPrefix(tag, `"`) {
		h.Set("Etag", tag+gzipMark)
	}
}

// unmarkTags restores the pod's own tags in the conditions of a request, also in the If of WebDAV. If-Range keeps its mark, since a
// range of the pod's bytes does not continue a compressed response.
func unmarkTags(h http.Header) {
	for _, name := range []string{"If-Match", "If-None-Match", "If"} {
		for i, value := range h[name] {
			h[name][i] = strings.ReplaceAll(value, gzipMark, `"`)
		}
	}
}
