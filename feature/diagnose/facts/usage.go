package facts

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/diagnose/rules/machine"
	"starling.dev/starling/feature/telemetry/usage"
	"starling.dev/starling/lifecycle/finding"
)

// Usage looks at the load of this machine, and at the history of its usage.
type Usage struct {
	Meter      *usage.Meter
	HistoryDir string
}

// historyCheck reports that the history of usage can't be written.
func (u *Usage) historyCheck() observe.Check {
	return observe.NewCheck("the history of usage", time.Minute, func(context.Context) ([]finding.Finding, error) {
		err := u.Meter.History().Fault()
		if dropped := u.Meter.History().Dropped(); err == nil && dropped > 0 {
			return []finding.Finding{{
				Details: finding.Details{Check: "history"}, Severity: finding.Notice,
				Sentence: fmt.Sprintf("the history of usage has no room for %d series of workloads, sites and volumes, so charts have gaps", dropped),
				Remedy:   finding.Advise("Run fewer workloads, or keep their figures in Prometheus; see docs/guide/monitoring.md."),
			}}, nil
		}
		if err == nil {
			return nil, nil
		}
		return []finding.Finding{{
			Details: finding.Details{Check: "history"}, Severity: finding.Notice,
			Sentence: fmt.Sprintf("the history of usage can't be saved, so charts have gaps: %v", err),
			Remedy:   finding.Advise("Free some space, or remove %s; the next write is within five minutes.", u.HistoryDir),
		}}, nil
	})
}

// loadCheck reports what keeps all processors busy.
func (u *Usage) loadCheck() observe.Check {
	return observe.NewCheck("the load of the machine", time.Hour, func(ctx context.Context) ([]finding.Finding, error) {
		load, err := u.Meter.Load(ctx)
		return machine.LoadRules.Judge(machine.Load(load)), err
	})
}
