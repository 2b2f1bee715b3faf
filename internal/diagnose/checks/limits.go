package checks

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

const (
	// linger is how long a finding lasts after the look that saw its last event.
	linger = 5 * time.Minute
	// A container is throttled if it used up its CPU quota in throttledShare of the periods of throttleWindow.
	throttledShare = 0.75
	// From slowedShare on, that is worth a notice: single requests are slow then.
	slowedShare    = 0.25
	throttleWindow = time.Minute
	// sampleGap is the least time between two samples that are kept, however often somebody asks.
	sampleGap = 10 * time.Second
	// glance is how long a first look watches the containers that were throttled at some time before it.
	glance = 500 * time.Millisecond
)

// Limits reports the containers that meet their limits, or are suspended. The kernel's counters carry no times, so it compares
// them with those of earlier looks. It is not for concurrent use.
type Limits struct {
	Now   func() time.Time
	Sleep func(time.Duration)

	histories map[string]*history // by the container's ID
}

// history is what earlier looks have seen of a container.
type history struct {
	latest       Counters
	kills, forks events
	// samples is sorted by time. Only the first may be older than throttleWindow.
	samples []sample
	// throttled is when the container was last found throttled, or zero, and share is for which part of the time.
	throttled time.Time
	share     float64
	// slowed is when it was last found throttled for at least slowedShare of the time, or zero.
	slowed time.Time

	overload overload
}

type sample struct {
	at        time.Time
	throttled time.Duration
}

// events follows one counter.
type events struct {
	count uint64
	// seen is the time of the look that saw the count grow, or zero.
	seen time.Time
	// undated says that the events were before the first look, and probably long ago.
	undated bool
}

// note records a count. The new events have happened within a span of time.
func (e *events) note(count uint64, now time.Time, span time.Duration) {
	if count > e.count {
		e.seen, e.undated = now, span/linger > time.Duration(count-e.count)
	}
	e.count = count
}

// Check returns the findings of the containers, and forgets all others.
func (l *Limits) Check(containers []Container) (found []*apiv1.Finding) {
	histories := map[string]*history{}
	var suspects []Container
	for _, c := range containers {
		counters, err := c.Counters()
		if err != nil {
			continue // it has ended
		}

		now, h := l.Now(), l.histories[c.ID]
		if h == nil {
			h = &history{samples: []sample{{at: c.Started}}}
			if now.Sub(c.Started) >= throttleWindow { // the average since its start says nothing about the present
				h.samples = []sample{{now, counters.Throttled}}
				if shareOf(counters.Throttled, throttleWindow) >= throttledShare {
					suspects = append(suspects, c)
				}
			}
			h.noteEvents(counters, now, now.Sub(c.Started))
		}
		h.noteEvents(counters, now, 0)
		h.noteThrottling(sample{now, counters.Throttled})
		h.overload.note(c, counters, now)
		histories[c.ID] = h
	}
	l.histories = histories
	l.watch(suspects)

	for _, c := range containers {
		if h := histories[c.ID]; h != nil {
			for _, f := range slices.Concat(suspended(c, h.latest), exhausted(c), h.findings(c, l.Now())) {
				found = append(found, c.report(f))
			}
		}
	}
	return found
}

// watch finds out whether containers without a history are throttled at present.
func (l *Limits) watch(suspects []Container) {
	if len(suspects) == 0 {
		return
	}

	l.Sleep(glance)
	for _, c := range suspects {
		if counters, err := c.Counters(); err == nil {
			h := l.histories[c.ID]
			h.compare(h.samples[0], sample{l.Now(), counters.Throttled})
		}
	}
}

func (h *history) noteEvents(c Counters, now time.Time, span time.Duration) {
	h.latest = c
	h.kills.note(c.OOMKills, now, span)
	h.forks.note(c.FailedForks, now, span)
	if c.FailedForks > 0 && c.MaxProcesses > 0 && c.Processes >= c.MaxProcesses { // the next one will fail too
		h.forks.seen, h.forks.undated = now, false
	}
}

func (h *history) noteThrottling(s sample) {
	for len(h.samples) > 1 && s.at.Sub(h.samples[1].at) >= throttleWindow {
		h.samples = h.samples[1:]
	}
	if s.at.Sub(h.samples[0].at) >= throttleWindow {
		h.compare(h.samples[0], s)
	}
	if s.at.Sub(h.samples[len(h.samples)-1].at) >= sampleGap {
		h.samples = append(h.samples, s)
	}
}

func (h *history) compare(from, to sample) {
	share := shareOf(to.throttled-from.throttled, to.at.Sub(from.at))
	if share >= slowedShare {
		h.slowed = to.at
	}
	if share >= throttledShare {
		h.throttled, h.share = to.at, min(share, 1)
	}
}

func shareOf(part, whole time.Duration) float64 { return part.Seconds() / whole.Seconds() }

func (h *history) findings(c Container, now time.Time) (list []finding.Finding) {
	if now.Sub(h.kills.seen) < linger {
		list = append(list, h.kills.dated(oomKilled(c, h.latest)))
	}
	if now.Sub(h.forks.seen) < linger {
		list = append(list, h.forks.dated(forksFail(c, h.latest)))
	}
	if now.Sub(h.throttled) < linger {
		list = append(list, throttled(c, h.share))
	} else if now.Sub(h.slowed) < throttleWindow && !c.Batch {
		list = append(list, slowed(c))
	}
	return append(list, h.overload.findings(c, now)...)
}

// dated gives a finding about the events its severity.
func (e events) dated(f finding.Finding) finding.Finding {
	f.Severity = finding.Warning
	if e.undated {
		f.Severity = finding.Notice
		f.Sentence += "; that may have been long ago"
	}
	return f
}

func oomKilled(c Container, n Counters) finding.Finding {
	lost := "a process"
	if n.OOMKills > 1 {
		lost = "several processes"
	}

	f := finding.Finding{Code: pod.ProcessOOMKilled, Figures: map[string]string{"kills": fmt.Sprint(n.OOMKills)}}
	f.Sentence = fmt.Sprintf("is still running, but the kernel killed %s in it", lost)
	switch {
	case c.Memory == 0:
		f.Sentence += ": it has no memory limit, and the memory for the machine's pods ran out"
		f.Remedy = c.edit("Set " + c.field("resources.memory") + " with %s, which reserves that much for it.")
	case !n.AtMemoryLimit:
		f.Sentence += ": the machine's memory ran out below the container's limit of " + api.FormatBytes(c.Memory)
		f.Remedy = finding.Advise("Give the other pods of the machine a resources.memory, or move some of them.")
	default:
		f.Sentence += " at its memory limit of " + api.FormatBytes(c.Memory)
		f.Remedy = c.edit("Raise " + c.field("resources.memory") + " with %s, or make the program use less.")
	}
	return f
}

func forksFail(c Container, n Counters) finding.Finding {
	return finding.Finding{
		Code:     pod.ForksFail,
		Figures:  map[string]string{"failures": fmt.Sprint(n.FailedForks), "processes": fmt.Sprint(n.Processes)},
		Sentence: fmt.Sprintf("could not start a process or thread at its limit of %d", n.MaxProcesses),
		Remedy:   c.edit("Raise " + c.field("resources.processes") + " with %s, unless the program leaks processes."),
	}
}

func throttled(c Container, share float64) finding.Finding {
	f := finding.Finding{
		Code: pod.CPUThrottled, Severity: finding.Warning, Figures: map[string]string{"percent": fmt.Sprintf("%.0f", 100*share)},
		Sentence: "has lately been throttled most of the time at its CPU limit of " + api.FormatCPU(c.CPU),
		Remedy:   c.edit("Raise " + c.field("resources.cpu") + " with %s, or find out what keeps the program busy."),
	}
	if c.Batch { // it only takes longer
		f.Severity = finding.Notice
	}
	return f
}

func slowed(c Container) finding.Finding {
	return finding.Finding{
		Code: pod.CPUThrottled, Severity: finding.Notice,
		Sentence: "is often throttled at its CPU limit of " + api.FormatCPU(c.CPU) + ", which makes its answers slow",
		Remedy:   c.edit("If that matters, raise {}.resources.cpu with %s."),
	}
}

// suspended reports a container that is frozen, or whose main process is stopped.
func suspended(c Container, n Counters) []finding.Finding {
	f := finding.Finding{Code: pod.ContainerSuspended, Severity: finding.Warning}
	if c.Alone {
		f.Severity = finding.Critical
	}

	restart := "peer restart " + c.Pod.String()
	switch p, err := c.Program(); {
	case n.Frozen:
		f.Sentence = "does not run: another program on its machine has frozen its cgroup"
		f.Remedy = finding.Run("Resume it with the tool that paused it, or run %s.", restart)
	case err == nil && p.Stopped:
		f.Sentence = "is suspended: a signal such as SIGSTOP has stopped its main process"
		f.Remedy = finding.Run(fmt.Sprintf("Continue it with `kill -CONT %d` on its machine, or run %%s.", p.PID), restart)
	default:
		return nil
	}
	return []finding.Finding{f}
}
