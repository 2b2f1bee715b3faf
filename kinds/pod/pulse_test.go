package pod

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// asked drives a pulse in virtual time, with a container that gives the answers of the test.
type asked struct {
	pulse *Pulse
	now   time.Time
	start time.Time
	log   []string
}

func ask(probes ...Probe) *asked {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i := range probes {
		p := &probes[i]
		if p.Period == 0 {
			p.Period = 10 * time.Second
		}
		p.Failures, p.Successes = max(p.Failures, 1), max(p.Successes, 1)
		p.HTTP = ":8080/" + p.Name
	}
	return &asked{pulse: NewPulse("app", probes, now), now: now, start: now}
}

// until runs probes until the given time, and logs each change.
func (a *asked) until(t *testing.T, at time.Duration, answer func(probe string, at time.Duration) error) {
	t.Helper()
	for range 10_000 {
		probe, due, ok := a.pulse.Next()
		if !ok || due.Sub(a.start) > at {
			return
		}
		if due.Before(a.now) {
			due = a.now
		}
		a.now = due
		r, news := a.pulse.Note(probe.Name, due, answer(probe.Name, due.Sub(a.start)))
		if news {
			a.log = append(a.log, fmt.Sprintf("%s ready=%t dead=%t %s", due.Sub(a.start), r.Ready, r.Dead, r.Code))
		}
	}
	t.Fatal("the container is asked without end")
}

func (a *asked) wantLog(t *testing.T, want ...string) {
	t.Helper()
	if fmt.Sprint(a.log) != fmt.Sprint(want) {
		t.Errorf("reported %q, want %q", a.log, want)
	}
}

var errRefused = errors.New("answered 503 Service Unavailable")

func from(good time.Duration) func(string, time.Duration) error {
	return func(_ string, at time.Duration) error {
		if at < good {
			return errRefused
		}
		return nil
	}
}

func TestReadySoonAfterItIs(t *testing.T) {
	for _, start := range []time.Duration{30 * time.Millisecond, 7500 * time.Millisecond, 45 * time.Second} {
		a, asks := ask(Probe{Name: ProbeReadiness, Failures: 3}), 0
		a.until(t, start+250*time.Millisecond, func(probe string, at time.Duration) error {
			asks++
			return from(start)(probe, at)
		})
		if !a.pulse.Passing() || asks > 400 {
			t.Errorf("a start of %v: after %d probes, the reports are %q", start, asks, a.log)
		}
	}
}

func TestACommandGetsAtMostHalfOfTheTime(t *testing.T) {
	now := time.Unix(1000, 0)
	p := NewPulse("app", []Probe{{Name: ProbeReadiness, Exec: []string{"check"}, Period: time.Minute, Failures: 3}}, now)
	_, began, _ := p.Next()
	p.Note(ProbeReadiness, began.Add(time.Second), errRefused)
	if _, next, _ := p.Next(); next.Sub(began) != 2*time.Second {
		t.Errorf("a command that takes a second is repeated every %v; want 2s", next.Sub(began))
	}
}

func TestReadinessComesAndGoes(t *testing.T) {
	a := ask(Probe{Name: ProbeReadiness, Failures: 2, Successes: 2})
	a.until(t, 2*time.Minute, func(_ string, at time.Duration) error {
		if at > 25*time.Second && at < 55*time.Second {
			return errRefused
		}
		return nil
	})
	a.wantLog(t, "110ms ready=true dead=false ", "40.11s ready=false dead=false ReadinessFailed", "1m10.11s ready=true dead=false ")
	if r, _ := a.pulse.report(); r.Message != "" {
		t.Errorf("a ready container has the message %q", r.Message)
	}
}

func TestOneBadAnswerIsNoNews(t *testing.T) {
	a := ask(Probe{Name: ProbeReadiness, Failures: 3})
	n := 0
	a.until(t, 5*time.Minute, func(string, time.Duration) error {
		if n++; n%3 == 0 {
			return errRefused
		}
		return nil
	})
	a.wantLog(t, "10ms ready=true dead=false ")
}

// A container has failures × period to start, however often it is probed.
func TestStartupTakesItsTime(t *testing.T) {
	never := ask(Probe{Name: ProbeStartup, Failures: 3}, Probe{Name: ProbeLiveness})
	never.until(t, 10*time.Minute, func(probe string, _ time.Duration) error {
		if probe != ProbeStartup {
			t.Errorf("%s is asked before the startup probe passed", probe)
		}
		return errRefused
	})
	if len(never.log) != 1 || never.now.Sub(never.start) < 30*time.Second || never.now.Sub(never.start) > 45*time.Second {
		t.Errorf("reported %q", never.log)
	}
	slow := ask(Probe{Name: ProbeStartup, Failures: 3}, Probe{Name: ProbeReadiness}, Probe{Name: ProbeLiveness})
	slow.until(t, time.Minute, from(25*time.Second))
	slow.wantLog(t, "25.06s ready=true dead=false ")
}

func TestLivenessFails(t *testing.T) {
	a := ask(Probe{Name: ProbeLiveness, Failures: 3}, Probe{Name: ProbeReadiness})
	a.until(t, 10*time.Minute, func(probe string, at time.Duration) error {
		if probe == ProbeLiveness && at > time.Minute {
			return errRefused
		}
		return nil
	})
	a.wantLog(t, "10ms ready=true dead=false ", "1m20.01s ready=false dead=true LivenessFailed")
	r, _ := a.pulse.report()
	if want := "the liveness probe of container app (GET :8080/liveness) fails: answered 503 Service Unavailable"; r.Message != want {
		t.Errorf("message %q, want %q", r.Message, want)
	}
	if _, _, more := a.pulse.Next(); more {
		t.Error("a dead container is asked again")
	}
}

// If a readiness probe can't run for an hour, the state of the container does not change.
func TestWhatIsNotAskedCountsForNothing(t *testing.T) {
	a := ask(Probe{Name: ProbeReadiness, Failures: 3})
	a.until(t, time.Hour, func(_ string, at time.Duration) error {
		if at < time.Minute {
			return nil
		}
		return fmt.Errorf("%w: containerd is down", ErrNotAsked)
	})
	a.wantLog(t, "10ms ready=true dead=false ")
	a.until(t, 2*time.Hour, func(string, time.Duration) error { return errRefused })
	if len(a.log) != 2 {
		t.Errorf("a container that refuses was reported as %q", a.log)
	}
}

func TestReportNamesThePresentReason(t *testing.T) {
	a := ask(Probe{Name: ProbeReadiness, Period: time.Second})
	a.until(t, time.Minute, func(_ string, at time.Duration) error {
		if at < 10*time.Second {
			return errors.New("connection refused")
		}
		return errRefused
	})

	a.wantLog(t, "1.01s ready=false dead=false ReadinessFailed", "10.01s ready=false dead=false ReadinessFailed")
	if got := a.pulse.reported.Message; !strings.HasSuffix(got, errRefused.Error()) {
		t.Errorf("the last report is %q, want the reason %q", got, errRefused)
	}
}

func TestReasonThatKeepsChangingIsRarelyReported(t *testing.T) {
	a := ask(Probe{Name: ProbeReadiness})
	a.until(t, 24*time.Hour, func(_ string, at time.Duration) error { return fmt.Errorf("not ready after %s", at) })

	if len(a.log) > 20 {
		t.Errorf("%d reports in a day, want at most 20: %q", len(a.log), a.log)
	}
}
