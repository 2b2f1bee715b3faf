package web

import (
	"crypto/subtle"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// The token is no cookie, since a browser sends the cookies of localhost to every port. A WebSocket can't have headers of its own,
// so it names the token as a protocol.
const (
	bearer        = "Bearer "
	socketName    = "starling"
	tokenProtocol = "token."
)

// private admits only the requests that have a token.
func private(token string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(tokenOf(r)), []byte(token)) != 1 {
			respond(w, http.StatusUnauthorized, failure{Code: "NoToken", Message: "open the link that `peer dashboard` has printed"})
			return
		}
		next.ServeHTTP(w, r)
	})
}

func tokenOf(r *http.Request) string {
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), bearer); ok {
		return token
	}
	for protocol := range strings.SplitSeq(r.Header.Get("Sec-WebSocket-Protocol"), ",") {
		if token, ok := strings.CutPrefix(strings.TrimSpace(protocol), tokenProtocol); ok {
			return token
		}
	}
	return ""
}

// local refuses the requests of other pages, also of one whose name was made to lead to the loopback. The port may differ from the
// listener's, as behind `ssh -L`.
func local(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := (&url.URL{Host: r.Host}).Hostname()
		address, _ := netip.ParseAddr(name) // a name gives the zero address
		origin := r.Header.Get("Origin")

		switch {
		case name != "localhost" && !address.IsLoopback():
			http.Error(w, "the dashboard answers only as localhost", http.StatusForbidden)
		case origin != "" && origin != "http://"+r.Host:
			http.Error(w, "the dashboard answers only its own page", http.StatusForbidden)
		default:
			w.Header().Set("X-Content-Type-Options", "nosniff")
			w.Header().Set("Cache-Control", "no-store")
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			next.ServeHTTP(w, r)
		}
	})
}
