package machine

import (
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

func TestASlowUpgradeMovesUntilNoMachineHasFinishedForAnHour(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tt := range []struct {
		phase          string // of the first machine
		ago            time.Duration
		paused, moving bool
	}{
		{"done", time.Minute, false, true},
		{"done", 2 * time.Hour, false, false},
		{"done", time.Minute, true, false},
		{"checking", 2 * time.Hour, true, true},
	} {
		first := &lifecycle.Object{Results: map[string]lifecycle.Result{"inventory": {
			Phase: lifecycle.PhaseDone, Finished: now.Add(-tt.ago), Outputs: api.Fields{"status.upgrade.phase": api.Str(tt.phase)},
		}}}
		next := &lifecycle.Object{Fields: api.Fields{
			"lifecycle.upgrade.to": `"9.0.0"`, "lifecycle.upgrade.paused": api.Bool(tt.paused),
			"lifecycle.upgrade.request": api.Int(now.Add(-5 * time.Hour).UnixMilli()),
		}}
		if got := upgradeOf([]*lifecycle.Object{first, next}, now); got.moving != tt.moving {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
