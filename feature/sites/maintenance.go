package sites

import (
	"net/http"
	"strconv"
	"time"

	"starling.dev/starling/feature/sites/filter"
	"starling.dev/starling/kinds/site/routing"
)

// serveMaintenance answers a visitor whom the site's maintenance excludes. Only the access log counts the request. It applies the
// options that need neither a pod nor a secret, since those may be the subject of the maintenance.
func (h *handler) serveMaintenance(w http.ResponseWriter, r *http.Request, m *routing.Maintenance, v visit) {
	var options routing.Options
	if all := v.route.Options; all != nil {
		options = routing.Options{ResponseHeaders: all.ResponseHeaders, CORS: all.CORS, Allow: all.Allow}
	}

	h.filters.Serve(w, r, &options, filter.Visit{Client: v.client}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", strconv.FormatInt(int64(m.RetryAfter/time.Second), 10))
		filter.Fail(w, r, v.errorPage, http.StatusServiceUnavailable, errMaintenance.Error())
	})
}
