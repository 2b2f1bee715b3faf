package site

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"time"
)

// Cause says why a request to a pod failed.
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
	case errors.Is(err, errTooLate):
		return CauseTimeout
	case errors.Is(err, syscall.ECONNREFUSED):
		return CauseRefused
	case unreached(err):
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

// upload is the body of a request on its way to a pod.
type upload struct {
	from    io.Reader
	waiting atomic.Bool // for the visitor's next bytes
	broken  atomic.Bool // the visitor's body could not be read
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.waiting.Store(true)
	defer u.waiting.Store(false)

	n, err := u.from.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		u.broken.Store(true)
	}
	return n, err
}

// Close does nothing. A transport closes the body even if it never read it, and a retry needs it.
func (*upload) Close() error { return nil }

// errVisitor marks a failure that the visitor has caused.
var errVisitor = errors.New("the visitor's body is invalid or late, or it left before the pod was reached")

// blame returns errVisitor if the body has caused a request's error, and otherwise nil. u is nil for a request without a body.
func (u *upload) blame(err error) error {
	if u != nil && (u.broken.Load() || (u.waiting.Load() && (errors.Is(err, errTooLate) || errors.Is(err, context.Canceled)))) {
		return errVisitor
	}
	return nil
}

// shortestWait is how long a visitor must have waited before its leaving counts against the pod.
const shortestWait = time.Second

// abandoned reports whether a visitor has left while the pod had the whole request, and had not answered for some time.
func abandoned(r *http.Request, err error, waited time.Duration) bool {
	return r.Context().Err() != nil && waited >= shortestWait && !errors.Is(err, errVisitor)
}

// byVisitor reports whether a request's error says nothing about the pod.
func byVisitor(r *http.Request, err error, http2 bool) bool {
	left, impossible := r.Context().Err() != nil, http2 && r.Header.Get("Upgrade") != ""
	hasTrailer := len(r.Trailer) > 0 // the transport refuses one with an invalid name, before it asks the pod
	return left || impossible || hasTrailer || errors.Is(err, errVisitor)
}
