package pod

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/retry"
)

// StartPause returns the pause between two looks at a container that has not answered yet, at its age. The container is found ready
// soon after it is, and one that never answers is asked ever more rarely.
func StartPause(age time.Duration) time.Duration {
	const least, usual = 10 * time.Millisecond, 100 * time.Millisecond
	return max(min(age/4, usual), age/200, least).Truncate(least)
}

// probeText describes a probe in a few words.
func probeText(p Probe) string {
	switch {
	case p.HTTP != "":
		return "GET " + p.HTTP
	case p.TCP != 0:
		return fmt.Sprintf("TCP :%d", p.TCP)
	case p.GRPC != 0:
		return fmt.Sprintf("gRPC :%d", p.GRPC)
	}

	const most = 40 // a script would push the probe's answer out of a headline
	command := []rune(strings.Join(strings.Fields(strings.Join(p.Exec, " ")), " "))
	if len(command) > most {
		return string(command[:most]) + "..."
	}
	return string(command)
}

// Pulse evaluates the answers of one run of a container to its probes. It reads no clock and does
// no I/O. The machine's daemon takes the next probe from [Pulse.Next], runs it, and passes the
// answer to [Pulse.Note].
type Pulse struct {
	container string
	counts    []count
	reported  Report
	told      bool
	// A new reason for the same failure is not reported before quietUntil. The pauses grow, because each report is a write to the
	// log, and some probes print a different message each time.
	quietUntil time.Time
	pauses     retry.Backoff
}

// count holds one probe's consecutive answers.
type count struct {
	probe     Probe
	began     time.Time
	due       time.Time
	counted   time.Time // when a bad answer was last counted
	good, bad int64
	known     bool // it has passed or failed at least once
	passing   bool
	answered  bool   // it has had a good answer
	last      string // the last bad answer
}

// Report is the state of a container according to its probes.
type Report struct {
	// Ready is true if the startup and the readiness probe pass.
	Ready bool
	// Dead is true if the startup or the liveness probe failed. The container must then be
	// restarted.
	Dead bool
	// Code and Message say which probe fails, and why.
	Code, Message string
}

// NewPulse returns the pulse of a container that has just been found running.
func NewPulse(container string, probes []Probe, now time.Time) *Pulse {
	p := &Pulse{container: container, pauses: retry.Backoff{First: time.Second, Max: retry.NoLimit}}
	for _, probe := range probes {
		p.counts = append(p.counts, count{probe: probe, began: now, due: now.Add(StartPause(0)), counted: now})
	}
	return p
}

// Next returns the next probe and when to run it, or false if no probe is left. Until the startup
// probe passes, it is the only one. After that it never runs again.
func (p *Pulse) Next() (probe Probe, at time.Time, ok bool) {
	starting := p.starting()
	for i := range p.counts {
		c := &p.counts[i]
		if (c.probe.Name == ProbeStartup) != starting {
			continue
		}
		if !ok || c.due.Before(at) {
			probe, at, ok = c.probe, c.due, true
		}
	}
	return probe, at, ok && !p.reported.Dead
}

func (p *Pulse) starting() bool {
	c := p.find(ProbeStartup)
	return c != nil && !c.passing
}

func (p *Pulse) find(name string) *count {
	i := slices.IndexFunc(p.counts, func(c count) bool { return c.probe.Name == name })
	if i < 0 {
		return nil
	}
	return &p.counts[i]
}

// ErrNotAsked is the answer to a probe that the machine could not run. It says nothing about the
// container.
var ErrNotAsked = errors.New("the container could not be asked")

// Note adds an answer: nil if it is good, and otherwise the problem. It returns the state of the
// container, and whether to report it. After [ErrNotAsked] the probe only runs again.
func (p *Pulse) Note(probe string, now time.Time, bad error) (Report, bool) {
	c := p.find(probe)
	if c == nil {
		return p.reported, false
	}
	if errors.Is(bad, ErrNotAsked) {
		c.due = now.Add(c.pauseAfterBad(now))
		return p.reported, false
	}
	if bad == nil {
		c.takeGood(now)
	} else {
		c.takeBad(now, bad)
	}
	if probe == ProbeStartup && c.passing {
		p.begin(now)
	}
	r, known := p.report()
	switch {
	case !known:
		return r, false
	case !p.told || r.Ready != p.reported.Ready || r.Dead != p.reported.Dead:
		p.pauses.Reset()
	case r == p.reported || now.Before(p.quietUntil):
		return r, false
	}

	p.reported, p.told = r, true
	p.quietUntil = now.Add(p.pauses.Next())
	return r, true
}

// Passing reports whether all probes pass. Unlike [Report.Ready], that takes a good answer to the liveness probe.
func (p *Pulse) Passing() bool {
	return !slices.ContainsFunc(p.counts, func(c count) bool { return !c.passing })
}

// begin starts the probes that waited for the startup probe.
func (p *Pulse) begin(now time.Time) {
	for i := range p.counts {
		if c := &p.counts[i]; c.probe.Name != ProbeStartup {
			c.began, c.due, c.counted = now, now, now
		}
	}
}

// confirmPause is the pause between the first good answers, if a probe needs several.
const confirmPause = 100 * time.Millisecond

func (c *count) takeGood(now time.Time) {
	c.good, c.bad, c.answered = c.good+1, 0, true
	c.due = now.Add(c.probe.Period)
	if c.good >= c.probe.Successes {
		c.known, c.passing = true, true
	} else if !c.known {
		c.due = now.Add(min(confirmPause, c.probe.Period)) // ask again soon, since the container answers
	}
}

// takeBad adds a bad answer. Until the first good answer, probes run more often than once per
// period. Their bad answers count at most once per period, so that a container has failures ×
// period to start.
func (c *count) takeBad(now time.Time, bad error) {
	c.good, c.last = 0, bad.Error()
	if now.Sub(c.counted) >= c.probe.Period || c.known {
		c.bad++
		c.counted = now
	}
	if c.bad >= c.probe.StartFailures() || (c.known && c.bad >= c.probe.Failures) {
		c.known, c.passing = true, false
	}
	c.due = now.Add(c.pauseAfterBad(now))
}

// pauseAfterBad returns the pause after a bad answer. A command gets at most half of the time, since the program needs the processor
// for its start.
func (c *count) pauseAfterBad(now time.Time) time.Duration {
	if c.answered {
		return c.probe.Period
	}

	pause := StartPause(now.Sub(c.began))
	if len(c.probe.Exec) > 0 {
		pause = max(pause, now.Sub(c.due))
	}
	return min(pause, c.probe.Period)
}

// report returns the state of the container. known is false while a probe that matters has neither
// passed nor failed.
func (p *Pulse) report() (r Report, known bool) {
	for _, judge := range []struct {
		probe, code string
		fatal       bool
	}{
		{ProbeStartup, api.StartupFailed, true},
		{ProbeLiveness, api.LivenessFailed, true},
		{ProbeReadiness, api.ReadinessFailed, false},
	} {
		c := p.find(judge.probe)
		if c == nil || c.passing {
			continue
		}
		if !c.known && judge.probe == ProbeLiveness {
			continue // it has not failed, which is enough
		}
		if !c.known {
			return Report{}, false
		}
		return Report{Dead: judge.fatal, Code: judge.code, Message: c.failure(p.container)}, true
	}
	return Report{Ready: true}, true
}

func (c *count) failure(container string) string {
	text := fmt.Sprintf("the %s probe of container %s (%s) fails: %s", c.probe.Name, container, probeText(c.probe), c.last)
	if c.probe.Name == ProbeLiveness && !c.answered {
		text += "; the container was killed before the probe had passed once"
	}
	return text
}
