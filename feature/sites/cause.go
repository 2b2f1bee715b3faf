package sites

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/feature/sites/traffic"
)

// Cause says why a request to a pod failed. Each is also a [traffic.Result].
type Cause string

// The causes of failed requests.
const (
	CauseRefused     Cause = "refused"     // the pod refused the connection
	CauseUnreachable Cause = "unreachable" // no connection came about for another reason
	CauseClosed      Cause = "closed"      // the pod closed or reset the connection without an answer
	CauseProtocol    Cause = "protocol"    // the pod has never answered in the route's protocol
	CauseTimeout     Cause = "timeout"     // the answer did not begin within the route's timeout
	CauseAbandoned   Cause = "abandoned"   // the visitor gave up after it had waited for the answer for a second or more
	CauseServerError Cause = "5xx"         // the pod answered with a status of 500 or more
)

// causeOf classifies the result of a request to a pod. It returns "" for a success.
func causeOf(answer *http.Response, err error, http2 bool) Cause {
	_, broken := errors.AsType[*net.OpError](err)
	switch {
	case err == nil && isServerError(answer.StatusCode):
		return CauseServerError
	case err == nil:
		return ""
	case errors.Is(err, forward.ErrTimeout):
		return CauseTimeout
	case errors.Is(err, syscall.ECONNREFUSED):
		return CauseRefused
	case errors.Is(err, forward.ErrHandshake):
		return CauseProtocol
	case forward.Unsent(err) || errors.Is(err, errDoubted):
		return CauseUnreachable
	case http2:
		return CauseProtocol // a server for HTTP/1 closes the connection when it gets the preface of HTTP/2
	case broken || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return CauseClosed
	}
	return CauseProtocol
}

// isServerError reports whether a status is the pod's fault. Any visitor can cause 501, with an unknown method.
func isServerError(status int) bool {
	return status >= http.StatusInternalServerError && status != http.StatusNotImplemented
}

// shortestWait is how long a visitor must have waited before its leaving counts against the pod.
const shortestWait = time.Second

// abandoned reports whether a visitor has left while the pod had the whole request, and had not answered for some time.
func abandoned(r *http.Request, err error, waited time.Duration) bool {
	return r.Context().Err() != nil && waited >= shortestWait && !errors.Is(err, forward.ErrClient)
}

// byVisitor reports whether a request's error says nothing about the pod.
func byVisitor(r *http.Request, err error) bool {
	return r.Context().Err() != nil || errors.Is(err, forward.ErrClient)
}

// resultOf classifies an answer of a pod.
func resultOf(r *http.Request, answer *http.Response) traffic.Result {
	switch {
	case isServerError(answer.StatusCode):
		return traffic.ServerError
	case answer.StatusCode >= http.StatusBadRequest:
		return traffic.Rejected
	case redirectsToItself(r, answer):
		return traffic.Loop
	}
	return traffic.Served
}

// redirectsToItself reports whether an answer makes a browser repeat its request. With a new cookie, it is another request.
func redirectsToItself(r *http.Request, answer *http.Response) bool {
	location := answer.Header.Get("Location")
	if answer.StatusCode/100 != 3 || location == "" || r.Method != http.MethodGet || answer.Header.Get("Set-Cookie") != "" {
		return false
	}

	asked := &url.URL{Scheme: r.Header.Get("X-Forwarded-Proto"), Host: r.Host, Path: r.URL.Path, RawQuery: r.URL.RawQuery}
	to, err := asked.Parse(location)
	return err == nil && to.Scheme == asked.Scheme && strings.EqualFold(to.Host, asked.Host) && to.RequestURI() == asked.RequestURI()
}
