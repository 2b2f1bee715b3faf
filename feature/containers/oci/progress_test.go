package oci

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func TestAStopTimesOutOnlyAfterItsHooksAndItsGrace(t *testing.T) {
	const grace, hook, timeout = 6 * time.Minute, 5 * time.Minute, 2 * time.Minute
	const all = 2*grace + hook
	rec := record{Stop: host.StopSpec{Grace: grace}, PreStop: []host.Hook{{Timeout: hook}}}
	synctest.Test(t, func(t *testing.T) {
		attempt, cancel := context.WithCancel(t.Context())
		watchdog, began := time.AfterFunc(timeout, cancel), time.Now()
		defer countStopAsProgress(lifecycle.OnProgress(attempt, func() { watchdog.Reset(timeout) }), rec)()

		<-attempt.Done()
		if took := time.Since(began); took < all || took > all+timeout {
			t.Errorf("the attempt ended after %s, want %s to %s", took, all, all+timeout)
		}
	})
}
