package oci

import (
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

func TestHooksAndGraceShareOnlyTheTimeOfAShutdown(t *testing.T) {
	const began, m = time.Hour, time.Minute
	for name, tt := range map[string]struct{ grace, left, hooksEnd, graceEnd time.Duration }{
		"no shutdown":         {grace: m, hooksEnd: 5 * m, graceEnd: 6 * m},
		"time for both":       {grace: m, left: 12 * m, hooksEnd: 5 * m, graceEnd: 6 * m},
		"time for the grace":  {grace: m, left: 4 * m, hooksEnd: 3 * m, graceEnd: 4 * m},
		"too little for both": {grace: 30 * m, left: 4 * m, hooksEnd: 2 * m, graceEnd: 4 * m},
	} {
		rec := record{Stop: host.StopSpec{Grace: tt.grace}, PreStop: []host.Hook{{Timeout: 2 * m}, {Timeout: 3 * m}}, PreStopBegan: began}
		if tt.left > 0 {
			rec.KillBy = began + tt.left
		}

		rec.Signalled = preStopEnd(rec)
		if hooks, grace := rec.Signalled-began, graceEnd(rec)-began; hooks != tt.hooksEnd || grace != tt.graceEnd {
			t.Errorf("%s: the hooks end after %s, and the grace after %s; want %s and %s", name, hooks, grace, tt.hooksEnd, tt.graceEnd)
		}
	}
}
