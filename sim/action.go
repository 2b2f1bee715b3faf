package sim

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/sim/random"
)

// action is a step that runs on a simulated host. Its whole effect happens at its end. Its fate is
// drawn at its start.
type action struct {
	turn.Action
	m    *machine
	fate fate
	// slow is true if the action stalls. That fault lasts until it ends.
	slow bool
	// over is true once the end has been posted, or is left to a task.
	over bool
	// interrupt cancels the context of an action that blocks, once that has begun.
	interrupt func()
}

// fate is the outcome of an action.
type fate int

const (
	succeeds    fate = iota
	failsBefore      // without effect
	failsAfter       // with its effect, which the caller does not learn about
	hangs            // until its timeout, or until the storm is over
)

var errSimulated = errors.New("simulated failure of the machine")

// act starts an action.
func (m *machine) act(a turn.Action) {
	w := m.w
	run := &action{Action: a, m: m, fate: m.drawFate()}
	m.actions[a.ID] = run
	w.figures.Actions++
	w.check.acting(m, a)
	took := m.drawTime(a)
	if hardship := w.random.hardship; w.faulty && hardship.Chance(w.weather.stalling) {
		took = time.Duration(float64(shortestStall) * math.Pow(float64(longestStall/shortestStall), hardship.Float64()))
		run.slow = true
		w.sometimes("an action is slow")
	}
	if run.fate == hangs {
		took = a.Timeout
		w.sometimes("an action hangs")
	}
	if took > a.Timeout {
		took, run.fate = a.Timeout, hangs
	}
	if w.hooks.acting != nil {
		w.hooks.acting(a, took)
	}
	w.trace.note(w.now, 'a', m.index, int(run.fate), a.ID)
	if w.trace.out != nil {
		w.detail("%s starts %s of %s undo=%v for %v fate=%d", m.name, a.Step.Name, a.Inputs.Key.Name, a.Undo, took, run.fate)
	}
	m.later(took, run.end)
}

func (m *machine) drawFate() fate {
	r, w := m.w.random.host, m.w.weather
	if !m.w.faulty {
		return succeeds
	}
	switch {
	case r.Chance(w.hanging):
		return hangs
	case r.Chance(w.failing):
		return random.Pick(r, []fate{failsBefore, failsAfter})
	}
	return succeeds
}

// drawTime draws how long an action takes.
func (m *machine) drawTime(a turn.Action) time.Duration {
	longest := 30 * time.Millisecond
	switch {
	case a.Step.Name == "container":
		longest = 400 * time.Millisecond
	case a.Step.Name == "image":
		longest = 600 * time.Millisecond
	}
	r := m.w.random.host
	took := r.Between(longest/20, longest)
	if m.w.faulty && r.Chance(m.w.weather.slow) {
		took *= 10
	}
	return took
}

// The range of a slow action's duration. Each order of magnitude is equally likely.
const (
	shortestStall = 300 * time.Millisecond
	longestStall  = 3 * time.Minute
)

// end ends the action according to its fate.
func (a *action) end() {
	if a.over {
		return
	}
	if !a.blocks() {
		a.run(context.Background())
		return
	}
	tasks := &a.m.host.sync.disk.tasks
	ctx, cancel := tasks.withTimeout(context.Background(), a.Timeout)
	a.over, a.interrupt = true, cancel
	tasks.spawn(func() { a.run(ctx) })
}

// blocks reports whether the action runs as a task, so that its effects come one by one.
func (a *action) blocks() bool { return a.m.host.sync != nil && volume.Is(a.Inputs.Key) }

func (a *action) run(ctx context.Context) {
	done := engine.ActionDone{Action: a.ID}
	switch a.fate {
	case succeeds:
		done.Outputs, done.Err = a.do(ctx)
	case failsBefore:
		done.Err = errSimulated
		a.m.w.sometimes("an action fails without effect")
	case failsAfter:
		_, _ = a.do(ctx)
		done.Err = errSimulated
		a.m.w.sometimes("an action fails with its effect")
	case hangs:
		done.Err = fmt.Errorf("step %s did not end within %s: %w", a.Step.Name, a.Timeout, context.DeadlineExceeded)
		a.m.w.sometimes("an action times out")
	}
	a.finish(done)
}

func (a *action) finish(done engine.ActionDone) {
	a.over = true
	delete(a.m.actions, a.ID)
	if a.Undo && done.Err == nil {
		delete(a.m.host.made, madeBy(a.Action))
	}
	a.m.post(done)
}

// do runs the production step against the simulated host.
func (a *action) do(ctx context.Context) (lifecycle.Outputs, error) {
	if a.Undo {
		return nil, a.Step.Undo(ctx, a.m.host, a.Inputs)
	}
	return a.Step.Do(ctx, a.m.host, a.Inputs)
}

// cancel ends the action early. It may already have had its effect.
func (a *action) cancel() {
	if a.interrupt != nil {
		a.interrupt()
	}
	if a.over {
		return
	}
	a.m.w.sometimes("an action is cancelled")
	if a.fate != hangs && !a.blocks() && a.m.w.random.host.Chance(0.3) {
		_, _ = a.do(context.Background())
	}
	a.finish(engine.ActionDone{Action: a.ID, Err: context.Canceled})
}

// cutOff ends the action because the peer's program has ended. The machine may still carry it out.
func (a *action) cutOff() {
	a.over = true
	a.m.w.sometimes("a crash cuts an action off")
	if a.fate != hangs && !a.blocks() && a.m.w.random.host.Chance(0.5) {
		_, _ = a.do(context.Background())
	}
}

// release ends hanging actions once the storm is over.
func (m *machine) release() {
	for _, id := range sortedIDs(m.actions) {
		if a := m.actions[id]; a.fate == hangs {
			a.fate = failsBefore
			m.later(m.w.random.host.Between(0, time.Second), a.end)
		}
	}
}
