package observe

import (
	"context"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

func TestARareCheckRunsAgainSoonAfterAWarning(t *testing.T) {
	for severity, want := range map[string]int{"notice": 1, "warning": 2} {
		runs, now := 0, time.Unix(1e9, 0)
		l := newLocal([]Check{{Every: time.Hour, Run: func(context.Context) ([]*apiv1.Finding, error) {
			runs++
			return []*apiv1.Finding{{What: "mtu", Severity: severity}}, nil
		}}})

		for range 3 {
			l.look(t.Context(), "m1", func() time.Time { return now }, false)
			now = now.Add(30 * time.Second)
		}
		if runs != want {
			t.Errorf("after a %s, it ran %d times in a minute, want %d", severity, runs, want)
		}
	}
}
