package netutil

import (
	"net/http"
	"testing"
	"time"

	"starling.dev/starling/internal/retry"
)

func TestBothFormsAreRead(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		value, date string
		want        time.Duration
	}{
		{"3600", "", time.Hour},
		{"99999999999999999999", "", retry.MaxDemanded},
		{"Thu, 01 Jan 2026 12:30:00 GMT", "", 30 * time.Minute},
		{"Thu, 01 Jan 2026 12:30:00 GMT", "Thu, 01 Jan 2026 12:29:00 GMT", time.Minute},
		{"Thu, 01 Jan 2026 11:00:00 GMT", "", 0},
		{"-5", "", 0},
		{"soon", "", 0},
		{"", "", 0},
	} {
		if got := RetryAfter(http.Header{"Retry-After": {c.value}, "Date": {c.date}}, now); got != c.want {
			t.Errorf("%q at %q: got %s, want %s", c.value, c.date, got, c.want)
		}
	}
}
