package forward

import (
	"net/http"
	"slices"
	"strings"
)

// logsConnectionIn reports whether a request has credentials of NTLM or Kerberos. A backend may then take all later requests on the
// connection for the same user's, so no other client must get it.
func logsConnectionIn(h http.Header) bool {
	return slices.ContainsFunc(h["Authorization"], func(value string) bool {
		scheme := value
		if end := strings.IndexAny(value, " \t"); end >= 0 {
			scheme = value[:end]
		}
		return strings.EqualFold(scheme, "NTLM") || strings.EqualFold(scheme, "Negotiate")
	})
}

// spellWebSocket returns a copy of a header with the spelling of RFC 6455, which net/http has changed. Some programs know no other.
func spellWebSocket(h http.Header) http.Header {
	spelled := make(http.Header, len(h))
	for name, values := range h {
		if rest, ok := strings.CutPrefix(name, "Sec-Websocket-"); ok {
			name = "Sec-WebSocket-" + rest
		}
		spelled[name] = values
	}
	return spelled
}
