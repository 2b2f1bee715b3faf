package oci

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/lifecycle"
)

func TestAStopTimesOutOnlyAfterItsGrace(t *testing.T) {
	const grace, timeout = 6 * time.Minute, 2 * time.Minute
	synctest.Test(t, func(t *testing.T) {
		attempt, cancel := context.WithCancel(t.Context())
		watchdog, began := time.AfterFunc(timeout, cancel), time.Now()
		defer countGraceAsProgress(lifecycle.OnProgress(attempt, func() { watchdog.Reset(timeout) }), grace)()

		<-attempt.Done()
		if took := time.Since(began); took < 2*grace || took > 2*grace+timeout {
			t.Errorf("the attempt ended after %s, want %s to %s", took, 2*grace, 2*grace+timeout)
		}
	})
}
