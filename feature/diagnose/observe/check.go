package observe

import (
	"cmp"
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/lifecycle/finding"
)

// Check looks at one aspect of this machine. Of its findings, one without an object is about this machine, and one without a severity
// is a warning. They count even if it also returns an error.
type Check struct {
	Name string
	// Every is the time between two runs, unless somebody asks earlier.
	Every time.Duration
	// Changed delivers a value when the findings should be spread before the next round. It is never closed. Optional.
	Changed <-chan struct{}
	// Run returns the findings of a program that embeds the server, in the words of `peer doctor`. [NewCheck] leaves it nil.
	Run func(context.Context) ([]*apiv1.Finding, error)
	// Probe precedes the run when a person asks `peer why` about an object. Only it may send anything to pods, and only to those of that
	// object. Optional.
	Probe func(ctx context.Context, about api.Key)

	typed func(context.Context) ([]finding.Finding, error) // in place of Run
}

// NewCheck returns a check that runs rules. Their sentences don't name the object. A finding without a code is a [finding.MachineCheck].
func NewCheck(name string, every time.Duration, run func(context.Context) ([]finding.Finding, error)) Check {
	return Check{Name: name, Every: every, typed: func(ctx context.Context) ([]finding.Finding, error) {
		list, err := run(ctx)
		return ForDoctor(list), err
	}}
}

// Tap returns a check that also passes the findings of each run to a function.
func Tap(c Check, to func(context.Context, []finding.Finding) error) Check {
	tapped := c
	tapped.typed = func(ctx context.Context) ([]finding.Finding, error) {
		found, err := Find(ctx, c)
		return found, cmp.Or(err, to(ctx, found))
	}
	return tapped
}

// Find runs a check, and returns its findings in the words of `peer doctor`.
func Find(ctx context.Context, c Check) (found []finding.Finding, err error) {
	if c.typed != nil {
		return c.typed(ctx)
	}

	list, err := c.Run(ctx)
	for _, f := range list {
		if f.Code == "" {
			f.Code, f.Figures = finding.MachineCheck, finding.Finding{Details: finding.Details{Check: f.What}}.EncodeFigures()
		}
		found = append(found, decode(f))
	}
	return found, err
}
