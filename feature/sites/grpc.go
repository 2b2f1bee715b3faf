package sites

import (
	"net/http"
	"strings"
	"time"
)

// A stream of gRPC has no response until its pod sends the first message, and both ends may be silent for hours. Nothing in a request
// tells a stream from a unary call. A caller that expects an answer soon says so with a deadline, and ends the call itself.

// isGRPC reports whether a request on the route is a call of gRPC or gRPC-Web.
func (r Route) isGRPC(request *http.Request) bool {
	return r.HTTP2 && request.Method == http.MethodPost && strings.HasPrefix(request.Header.Get("Content-Type"), "application/grpc")
}

// timeoutFor returns the route's timeout for a request.
func (r Route) timeoutFor(request *http.Request) time.Duration {
	if r.isGRPC(request) {
		return r.GRPCTimeout
	}
	return r.Timeout
}

// mayStayQuiet reports whether a request's sender expects no answer in any particular time.
func (r Route) mayStayQuiet(request *http.Request) bool {
	return r.isGRPC(request) && request.Header.Get("Grpc-Timeout") == ""
}
