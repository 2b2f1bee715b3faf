package forward

import (
	"errors"
	"net/http"
	"net/textproto"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// hopByHop lists the headers that concern only one connection (RFC 9110, section 7.6.1).
var hopByHop = []string{
	"Connection", "Proxy-Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization",
	"Te", "Trailer", "Transfer-Encoding", "Upgrade",
}

// Normalize prepares a request for [Client.Send], in place. It removes the headers that concern only the client's connection, and
// leaves the path and the query in RequestURI, as the client wrote them. It fails if a backend could misread the request.
//
// Call it before adding headers, since the client's Connection header can name any header for removal.
func Normalize(r *http.Request) error {
	// The server for HTTP/2 accepts more than a request line of HTTP/1.1 can hold.
	if !httpguts.ValidHeaderFieldName(r.Method) || r.Method == http.MethodConnect {
		return errors.New("the method is not supported")
	}
	if !httpguts.ValidHostHeader(r.Host) {
		return errors.New("the host is invalid")
	}
	for name := range r.Trailer {
		if !httpguts.ValidHeaderFieldName(name) {
			return errors.New("the name of a trailer is invalid")
		}
	}

	if !strings.HasPrefix(r.RequestURI, "/") {
		r.RequestURI = r.URL.RequestURI() // the client has sent a whole URL
	}
	r.RequestURI = strings.ReplaceAll(r.RequestURI, " ", "%20")
	if path, _, _ := strings.Cut(r.RequestURI, "?"); !strings.HasPrefix(path, "/") || strings.Contains(path, "#") {
		return errors.New("the path is invalid")
	}

	upgrade, trailers := upgradeOf(r.Header), httpguts.HeaderValuesContainsToken(r.Header["Te"], "trailers")
	removeHopByHop(r.Header)
	if trailers {
		r.Header.Set("Te", "trailers")
	}

	// After an upgrade to HTTP/2, the client could send requests that no handler sees.
	if upgrade != "" && !httpguts.HeaderValuesContainsToken([]string{upgrade}, "h2c") {
		r.Header.Set("Connection", "Upgrade")
		r.Header.Set("Upgrade", upgrade)
	}
	return nil
}

// upgradeOf returns the protocols that a message offers or switches to, or "".
func upgradeOf(h http.Header) string {
	if !httpguts.HeaderValuesContainsToken(h["Connection"], "Upgrade") {
		return ""
	}
	return h.Get("Upgrade")
}

func removeHopByHop(h http.Header) {
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			h.Del(textproto.TrimString(name))
		}
	}
	for _, name := range hopByHop {
		delete(h, name)
	}
}

// Repeatable reports whether a request can be sent again although a backend may have acted on it: its method is safe, and it has no
// body.
func Repeatable(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return r.ContentLength == 0
	}
	return false
}
