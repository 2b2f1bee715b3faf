package facts

import (
	"context"
	"fmt"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/checks"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/internal/telemetry/usage"
)

// Usage looks at the load of this machine, and at the history of its usage.
type Usage struct {
	Meter      *usage.Meter
	HistoryDir string
	Self       func() string // this machine's name
}

// historyCheck reports that the history of usage can't be written.
func (u *Usage) historyCheck() observe.Check {
	return observe.Check{Name: "the history of usage", Every: time.Minute, Run: func(context.Context) ([]*apiv1.Finding, error) {
		err := u.Meter.History().Fault()
		if dropped := u.Meter.History().Dropped(); err == nil && dropped > 0 {
			return []*apiv1.Finding{{
				What: "history", Severity: finding.Notice.String(),
				Rule:   fmt.Sprintf("the history of usage has no room for %d series of workloads, sites and volumes, so charts have gaps", dropped),
				Remedy: "run fewer workloads, or keep their figures in Prometheus; see docs/guide/metrics.md",
			}}, nil
		}
		if err == nil {
			return nil, nil
		}
		return []*apiv1.Finding{{
			What: "history", Severity: finding.Notice.String(),
			Rule:   fmt.Sprintf("the history of usage can't be saved, so charts have gaps: %v", err),
			Remedy: fmt.Sprintf("free some space, or remove %s; the next write is within five minutes", u.HistoryDir),
		}}, nil
	}}
}

// loadCheck reports what keeps all processors busy.
func (u *Usage) loadCheck() observe.Check {
	return observe.Check{Name: "the load of the machine", Every: time.Hour, Run: func(ctx context.Context) ([]*apiv1.Finding, error) {
		load, err := u.Meter.Load(ctx)
		return append(checks.Busy(u.Self(), checks.Load(load)), checks.Computing(checks.Load(load))...), err
	}}
}
