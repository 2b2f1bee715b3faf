package netutil

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"starling.dev/starling/internal/retry"
)

// RetryAfter returns the wait that the header Retry-After demands, up to [retry.MaxDemanded]. It is 0 if the header is
// missing or invalid. A date is compared with the server's clock if the answer has it, and otherwise with now.
func RetryAfter(header http.Header, now time.Time) time.Duration {
	value := header.Get("Retry-After")

	seconds, err := strconv.ParseUint(value, 10, 32)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, retry.MaxDemanded)
	}

	until, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}

	return min(max(until.Sub(now), 0), retry.MaxDemanded)
}
