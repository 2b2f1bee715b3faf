package daemon

import (
	"context"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/internal/diagnose/observe"
)

func TestAFaultBeginsAndEndsInTheNextRoundOfChecks(t *testing.T) {
	var faults pressure.Faults
	now := time.Unix(1e9, 0)
	d := &Daemon{pressure: pressure.NewMonitor(pressure.Config{}), facts: &facts{faults: func() pressure.Faults { return faults }}}
	board := observe.New(observe.Config{
		Checks: []observe.Check{faultCheck(d)}, Now: func() time.Time { return now },
		Machines: func(context.Context) (string, []string, error) { return "m1", nil, nil },
	})

	for _, tt := range []struct {
		faults   pressure.Faults
		findings int
	}{
		{pressure.Faults{Runtime: "containerd does not answer", Disk: "it is full"}, 2},
		{pressure.Faults{Disk: "it is full"}, 1},
		{pressure.Faults{}, 0},
		{pressure.Faults{Runtime: "containerd does not answer"}, 1},
	} {
		faults, now = tt.faults, now.Add(time.Second)
		board.Round(t.Context())
		report, err := board.Serve(t.Context(), "m2", &apiv1.ObserveRequest{})
		if err != nil || len(report.GetFindings()) != tt.findings {
			t.Errorf("with %+v, the findings are %v, and the error is %v", faults, report.GetFindings(), err)
		}
	}
}
