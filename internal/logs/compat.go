package logs

import (
	"errors"
	"net/http"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
)

// ErrOldRelease means that a machine has ignored the fields all and grep.
var ErrOldRelease = api.Errorf(api.Invalid, "its release can't merge or search logs; run `peer upgrade`, or read one pod without --grep")

// errNoUntil means that a machine has ignored the field until_ms.
var errNoUntil = api.Errorf(api.Invalid, "an older release can't end logs at a time; run `peer upgrade`, or leave out the end (--until)")

// IsOldRelease reports whether an error means that a machine has ignored fields of a request.
func IsOldRelease(err error) bool { return errors.Is(err, ErrOldRelease) || errors.Is(err, errNoUntil) }

// answer is the stream with which a peer answers a request for logs.
type answer interface {
	Err() error
	ResponseHeader() http.Header
}

// CheckUntil fails if a peer has ignored the end of a request's time range. Call it after the first Receive, and before using that line.
func CheckUntil(req *apiv1.LogsRequest, in answer) error {
	if req.GetUntilMs() != 0 && in.Err() == nil && in.ResponseHeader().Get(apiv1.LogsUntilHeader) == "" {
		return errNoUntil
	}
	return nil
}

// OlderHeader is set in the answer for a merged stream if a selected pod is on a machine whose release can't take part in one.
// It has a value such as machine/m2 for each.
const OlderHeader = "Starling-Logs-Older"
