package facts

import (
	"context"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/diagnose/observe"
)

func TestAFaultBeginsAndEndsInTheNextRoundOfChecks(t *testing.T) {
	var faults Faults
	now := time.Unix(1e9, 0)
	board := observe.New(observe.Config{
		Checks: []observe.Check{FaultCheck(func() Faults { return faults }, nil, false)}, Now: func() time.Time { return now },
		Machines: func(context.Context) (string, []string, error) { return "m1", nil, nil },
	})

	for _, tt := range []struct {
		faults   Faults
		findings int
	}{
		{Faults{Runtime: "containerd does not answer", Disk: "it is full"}, 2},
		{Faults{Disk: "it is full"}, 1},
		{Faults{}, 0},
		{Faults{Runtime: "containerd does not answer"}, 1},
	} {
		faults, now = tt.faults, now.Add(time.Second)
		board.Round(t.Context())
		report, err := board.Serve(t.Context(), "m2", &apiv1.ObserveRequest{})
		if err != nil || len(report.GetFindings()) != tt.findings {
			t.Errorf("with %+v, the findings are %v, and the error is %v", faults, report.GetFindings(), err)
		}
	}
}
