package filter

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/kinds/site/routing"
)

// shareWithOrigin returns a writer that tells the browser whether the page that has sent a request may read the response.
// For other origins, the pod's own headers stay, as in Traefik.
func shareWithOrigin(w http.ResponseWriter, r *http.Request, c *routing.CORS) http.ResponseWriter {
	origin := r.Header.Get("Origin")
	listed := slices.ContainsFunc(c.Origins, func(o string) bool { return strings.EqualFold(o, origin) })

	return &headerWriter{ResponseWriter: w, edit: func(h http.Header) {
		h.Add("Vary", "Origin")
		switch {
		case listed:
			h.Set("Access-Control-Allow-Origin", origin)
		case slices.Contains(c.Origins, "*"):
			h.Set("Access-Control-Allow-Origin", "*") // browsers accept it only without credentials
		default:
			return
		}

		if c.Credentials {
			h.Set("Access-Control-Allow-Credentials", "true")
		}
		setList(h, "Access-Control-Expose-Headers", c.Expose)
	}}
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// answerPreflight needs neither a pod nor authentication, since browsers send no credentials with a preflight.
func answerPreflight(w http.ResponseWriter, c *routing.CORS) {
	setList(w.Header(), "Access-Control-Allow-Methods", c.Methods)
	setList(w.Header(), "Access-Control-Allow-Headers", c.Headers)
	if c.MaxAge > 0 {
		w.Header().Set("Access-Control-Max-Age", strconv.Itoa(int(c.MaxAge.Seconds())))
	}
	w.WriteHeader(http.StatusNoContent)
}

func setList(h http.Header, name string, values []string) {
	if len(values) > 0 {
		h.Set(name, strings.Join(values, ", "))
	}
}
