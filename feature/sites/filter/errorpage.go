package filter

import (
	"io"
	"net/http"

	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/kinds/site/routing"
)

// Fail answers a request that no pod has answered. A status of 500 or more gets the page, unless that is nil. Any other gets the reason.
func Fail(w http.ResponseWriter, r *http.Request, page *routing.Page, status int, reason string) {
	forward.SkipBody(w, r)
	if page == nil || status < http.StatusInternalServerError {
		refuse(w, status, "%s", reason)
		return
	}

	if page.Type != "" {
		w.Header().Set("Content-Type", page.Type)
	}
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, page.Content) // the visitor may have left
}
