package main

import (
	"slices"
	"time"
)

// This file decides whether something explains a failed request. It does no I/O.

// How long requests may fail after their cause has ended.
const (
	// afterRestart covers a stop and a start of a container, or a move of a small volume.
	afterRestart = 20 * time.Second
	// afterReturn covers a machine's way back into its cluster, with its leases.
	afterReturn = 30 * time.Second
	// afterRetries covers the longest pause between two attempts of a step.
	afterRetries = 70 * time.Second
)

// reach says whose requests may fail.
type reach int

const (
	// nobody is the reach of most operations: an additional pod serves meanwhile.
	nobody reach = iota
	// theApp is all requests to the step's app, and theWriter the same if that has volumes.
	theApp
	theWriter
	allWriters
	// writersThere is the requests to the apps with volumes that ran on the step's machine.
	writersThere
	// theMachine is the requests that enter at the step's machine, and those to the apps that ran there.
	theMachine
	everyone
)

// harm is what a step may cost the visitors.
type harm struct {
	reach     reach
	allowance time.Duration
	// delays is true if other outages may last as long as this step does, since the cluster can't work as usual.
	delays bool
}

// cause is a step that has happened, or a state that people have left an app in.
type cause struct {
	harm
	what    string
	app     string
	machine int
	// ended is zero while it lasts.
	began, ended time.Time
	// isBadSpec marks the time in which an app's spec is bad. wasDown marks that in which it is stopped or deleted, and so forgets
	// which revision works.
	isBadSpec, wasDown bool
}

// request is one request of a visitor.
type request struct {
	app          string
	machine      int
	began, ended time.Time
	err          error
}

// timeline is all that has happened in a round.
type timeline struct {
	causes    []cause
	processes []process
	now       time.Time
}

func (t timeline) endOf(ended time.Time) time.Time {
	if ended.IsZero() {
		return t.now
	}
	return ended
}

// until returns when the outage of a cause must be over. A fault that begins before then holds up the recovery.
func (t timeline) until(c cause) time.Time {
	until := t.endOf(c.ended).Add(c.allowance)
	for grown := true; grown; {
		grown = false
		for _, other := range t.causes {
			holdsUp := other.delays || (c.wasDown && other.isBadSpec && other.app == c.app)
			if later := t.endOf(other.ended).Add(other.allowance); holdsUp && other.began.Before(until) && later.After(until) {
				until, grown = later, true
			}
		}
	}
	return until
}

// ranThere reports whether an app has run on the machine of a cause during it.
func (t timeline) ranThere(app string, c cause) bool {
	return slices.ContainsFunc(t.processes, func(p process) bool {
		return p.app == app && p.machine == c.machine && p.began.Before(t.endOf(c.ended)) && t.endOf(p.ended).After(c.began)
	})
}

// costsMajority reports whether the fault of a machine meets that of another one. A pod with a lease stops then, wherever it runs.
func (t timeline) costsMajority(c cause) bool {
	return c.delays && slices.ContainsFunc(t.causes, func(other cause) bool {
		isOther := other.delays && other.reach == theMachine && other.machine != c.machine
		return isOther && other.began.Before(t.endOf(c.ended).Add(c.allowance)) && t.endOf(other.ended).After(c.began)
	})
}

// reaches reports whether a cause concerns the requests to an app that enter at a machine.
func (t timeline) reaches(c cause, app string, machine int) bool {
	isWriter := slices.Contains(writers, app)
	switch c.reach {
	case theApp:
		return app == c.app
	case theWriter:
		return isWriter && app == c.app
	case allWriters:
		return isWriter
	case writersThere:
		return isWriter && t.ranThere(app, c)
	case theMachine:
		return machine == c.machine || t.ranThere(app, c) || (app == "orders" && t.costsMajority(c))
	}
	return c.reach == everyone
}

// isDisturbed reports whether a fault or a drain may have held up a command.
func (t timeline) isDisturbed(began, ended time.Time) bool {
	return slices.ContainsFunc(t.causes, func(c cause) bool {
		concernsMachines := c.delays || c.reach == theMachine || c.reach == writersThere
		return concernsMachines && c.began.Before(ended) && began.Before(t.until(c))
	})
}

// explain returns a cause for which a request may fail, or false.
func (t timeline) explain(r request) (cause, bool) {
	i := slices.IndexFunc(t.causes, func(c cause) bool {
		return c.began.Before(r.ended) && t.reaches(c, r.app, r.machine) && r.began.Before(t.until(c))
	})
	if i < 0 {
		return cause{}, false
	}
	return t.causes[i], true
}
