package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle/finding"
)

// local holds the findings of this machine's checks.
type local struct {
	checks []Check

	running chan struct{} // capacity 1: held while checks run, so that their results are stored in order

	mu      sync.Mutex // guards the fields below
	results []result   // of each check
	began   time.Time  // of the check that is running, or zero
	active  string     // its name
	version uint64     // grows when a finding appears, disappears or changes its words

	stopNotice []finding.Finding // once the peer is about to end
}

type result struct {
	at    time.Time
	found []finding.Finding // never modified
}

// lifetime returns how long a result counts. A warning is checked again soon, so that it ends when a person has fixed its cause.
func (r result) lifetime(c Check) time.Duration {
	if slices.ContainsFunc(r.found, func(f finding.Finding) bool { return f.Severity != finding.Notice }) {
		return min(c.Every, time.Minute)
	}
	return c.Every
}

// remarkLifetime is how long the causes and the evidence of a rare check count. Later, they could be blamed for another harm.
const remarkLifetime = 2 * time.Minute

func isRemark(f finding.Finding) bool { return f.Layer != finding.Harm }

func newLocal(checks []Check) *local {
	return &local{checks: checks, running: make(chan struct{}, 1), results: make([]result, len(checks))}
}

// look runs the checks that are due. If fresh is set, those are due that have not begun since the call.
func (l *local) look(ctx context.Context, self string, now func() time.Time, fresh *demand) {
	asked := now()
	select {
	case l.running <- struct{}{}:
		defer func() { <-l.running }()
	case <-ctx.Done():
		return
	}

	for i, c := range l.checks {
		last := l.results[i] // only the holder of running writes it
		age := asked.Sub(last.at)
		probes := c.Probe != nil && fresh != nil && fresh.about.Name != ""
		if !probes && !last.at.IsZero() && (age < 0 || (fresh == nil && age < last.lifetime(c))) {
			if age > remarkLifetime {
				l.store(i, result{last.at, slices.DeleteFunc(slices.Clone(last.found), isRemark)})
			}
			continue
		}

		began := now()
		l.setActive(c.Name, began)
		if probes {
			c.Probe(ctx, fresh.about)
		}
		found, err := Find(ctx, c)
		l.setActive("", time.Time{})
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			found = append(found, finding.Finding{
				Topic: "checks", Code: finding.ChecksUnavailable, Sentence: fmt.Sprintf("the check of %s failed: %v", c.Name, err),
			})
		}
		l.store(i, result{began, completed(found, last.found, self, began)})
	}
}

func (l *local) setActive(name string, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active, l.began = name, began
}

// stuck returns a finding if a check has been running for too long. No other check runs meanwhile.
func (l *local) stuck(self string, now time.Time) []finding.Finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.began.IsZero() || now.Sub(l.began) < longestLook {
		return nil
	}
	return completed([]finding.Finding{{
		Topic: "checks", Code: finding.ChecksUnavailable, Since: l.began,
		Sentence: fmt.Sprintf("the check of %s does not end, so the machine's other findings may be out of date", l.active),
	}}, nil, self, now)
}

// completed fills in the defaults of findings. Those that were there before keep the time at which they were first seen.
func completed(found, before []finding.Finding, self string, now time.Time) []finding.Finding {
	for i, f := range found {
		if f.Object.Kind == "" {
			f.Object = api.Key{Kind: "Machine", Name: self}
		}
		if j := slices.IndexFunc(before, func(old finding.Finding) bool { return sameProblem(old, f) }); j >= 0 && f.Since.IsZero() {
			f.Since = before[j].Since
		}

		f.Severity, f.Machine = cmp.Or(f.Severity, finding.Warning), self
		f.Since, f.Observed = timeOf(cmp.Or(millis(f.Since), millis(now))), timeOf(millis(now)) // as exact as at other machines
		found[i] = f
	}
	return found
}

func sameProblem(a, b finding.Finding) bool {
	return a.Code == b.Code && a.Topic == b.Topic && a.Object == b.Object
}

func (l *local) store(i int, r result) {
	l.mu.Lock()
	defer l.mu.Unlock()

	unchanged := slices.EqualFunc(l.results[i].found, r.found, func(a, b finding.Finding) bool {
		return sameProblem(a, b) && a.Sentence == b.Sentence && a.Severity == b.Severity && a.Layer == b.Layer
	})
	if !unchanged {
		l.version++
	}
	l.results[i] = r
}

// current returns all findings, which must not be modified, and their version.
func (l *local) current() (found []finding.Finding, version uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	found = slices.Clone(l.stopNotice)
	for _, r := range l.results {
		found = append(found, r.found...)
	}
	return found, l.version
}
