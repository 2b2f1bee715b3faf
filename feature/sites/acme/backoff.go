package acme

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	protocol "github.com/mholt/acmez/v3/acme"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/netutil"
	"starling.dev/starling/lifecycle"
)

// spentOrder is the backoff after an order that counts against the authority's limits. Let's Encrypt allows five failed
// validations of a name an hour, and pauses a name after about a thousand in a row.
var spentOrder = lifecycle.Retry{Base: 3 * time.Minute, Max: 12 * time.Hour}

// authority is the transport to a certificate authority during one order. The library doesn't pass on Retry-After.
type authority struct {
	next *http.Transport
	// wait is the time.Duration that a refusal has demanded, or 0.
	wait atomic.Int64
	// spent is set once the attempt counts against the authority's limits: a validation has failed or timed out, or the order
	// has asked for its certificate, which the authority may issue from then on.
	spent bool
}

// errWait is the failure of a request that the library repeats although the authority has asked to wait.
var errWait = errors.New("the authority is unavailable, and asks to wait")

// RoundTrip implements http.RoundTripper.
func (a *authority) RoundTrip(r *http.Request) (*http.Response, error) {
	if a.wait.Load() > 0 {
		return nil, errWait
	}

	answer, err := a.next.RoundTrip(r)
	if err == nil && (answer.StatusCode == http.StatusTooManyRequests || answer.StatusCode == http.StatusServiceUnavailable) {
		a.wait.Store(int64(netutil.RetryAfter(answer.Header, time.Now())))
	}

	return answer, err
}

// explain returns the failure of an order in the authority's words, with the backoff that it calls for.
func (a *authority) explain(err error) error {
	backoff := &lifecycle.Backoff{Err: err, After: time.Duration(a.wait.Load())}
	if a.spent {
		backoff.Retry = spentOrder
	}

	problem, ok := errors.AsType[protocol.Problem](err)
	if !ok {
		return backoff
	}

	backoff.Err = errors.New(reason(err))
	if problem.Type == protocol.ProblemTypeRateLimited {
		backoff.Err = api.Errorf(api.RateLimited, "%v", backoff.Err)
	}
	if problem.Status < http.StatusInternalServerError && !errors.Is(err, errBinding) {
		backoff.Retry = spentOrder
	}

	return backoff
}

// reason returns the text of a failure, in the authority's words if it has any.
func reason(err error) string {
	problem, ok := errors.AsType[protocol.Problem](err)
	if !ok {
		return err.Error()
	}

	text := "the authority answers: " + problem.Detail
	switch {
	case errors.Is(err, errBinding):
		return fmt.Sprintf("%v: %s", errBinding, text)
	case problem.Type == protocol.ProblemTypeExternalAccountRequired:
		return text + "; set spec.tls.acme.eabSecret"
	}
	return text
}
