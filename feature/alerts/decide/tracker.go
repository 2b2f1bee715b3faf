package decide

import (
	"maps"
	"time"

	"starling.dev/starling/lifecycle/finding"
)

// Rules holds the settings of an alert.
type Rules struct {
	// Severity is the least one that begins an alert.
	Severity      finding.Severity
	For, EndAfter time.Duration
}

// Problem is a problem as one look at the cluster shows it.
type Problem struct {
	// ID begins with the object's key and a colon.
	ID       string
	Severity finding.Severity
	// Cause is the ID of its deepest cause, which may be its own, or "". Problems with one cause get one entry.
	Cause string
	// Likely says that the problem may have another cause.
	Likely bool
	// Witnesses lists the machines that observe the problem. It has "" or is empty if that follows from the replicated state.
	Witnesses []string
	// Hearsay says that only untrusted machines claim the problem, and that the object is not theirs. They are the witnesses.
	Hearsay bool
	// Untrusted says that all witnesses are untrusted machines, whether or not the object is theirs.
	Untrusted bool
	// Selected says that the alert covers the problem. One that it no longer covers is followed to its end if it was sent.
	Selected bool
	Silenced bool
	// Reserved says that there is always room for the problem. It is set for the one that stands for those without room.
	Reserved bool
}

// Look is the state of the cluster at one time.
type Look struct {
	At time.Time
	// Problems lists the worst first, and a cause before its effects.
	Problems []Problem
	// Unknown reports whether the absence of a problem proves nothing, because its witness, or another machine that could show it,
	// was not heard.
	Unknown func(id, witness string) bool
	// Excluded holds the IDs of entries that the alert no longer covers. It may lack those that are among Problems.
	Excluded map[string]bool
	// Silenced holds the IDs of entries that a silence covers. It may lack those that are among Problems.
	Silenced map[string]bool
	// Waits holds the waits of the ledger.
	Waits []Wait
}

const (
	// maxStep is the most time that passes for a problem between two looks. Senders pause, and clocks jump.
	maxStep = time.Minute
	// amnesia is the pause after which a sender's earlier looks count for nothing.
	amnesia = 10 * time.Minute
	// maxGap is the longest absence that a pending problem survives.
	maxGap = 2 * time.Minute
	// flapMemory is how long after its end a problem's return counts as flapping. Each return doubles EndAfter, up to maxFlaps times.
	flapMemory = time.Hour
	maxFlaps   = 4
)

// Tracker is one sender's memory of an alert. The zero value is that of a new sender.
type Tracker struct {
	looked  time.Time
	moved   bool              // whether time has passed between two looks
	watched map[string]*watch // the problems that are pending or have an entry, by ID
	flaps   map[string]flap   // the problems that have ended lately, by ID
	pace    pace
}

// watch measures one problem. It counts the time that this sender has looked, and that of a [Wait].
type watch struct {
	// lasted is the time since the problem was first seen, and missed that since it was first certainly absent.
	lasted, missed time.Duration
	// began and gone are the times at which these two started. They don't follow jumps of the clock.
	began, gone time.Time
	// entered says that the problem has had a stored entry.
	entered bool
	// confirmed says that a later look than the first has shown the problem, or that the ledger has a wait for it.
	confirmed bool
	// covered says that the entry of another problem with the same cause has stood for this one.
	covered bool
	// silenced says that a silence covered the problem's entry in the last look.
	silenced bool
	// seen says that the last look showed the problem, and absent that it certainly did not.
	seen, absent bool
	// unsent says that this sender has ended the problem, and has not tried to send that yet.
	unsent bool

	witnesses witnesses
}

type flap struct {
	ends int
	last time.Time
}

// Observe applies a look to the entries of a ledger, and returns the new entries. It also returns how many problems got none for lack
// of room. A look may be applied again.
func (t *Tracker) Observe(r Rules, entries []Entry, look Look) (after []Entry, overflow int) {
	step := t.advance(look.At)
	t.resume(r, entries, look, step)

	shown := map[string]Problem{}
	for _, p := range look.Problems {
		shown[p.ID] = p
	}
	after, handled := t.follow(r, entries, look, shown, step)

	var pending []Problem
	for _, p := range look.Problems {
		if !handled[p.ID] && p.Selected && p.Severity >= r.Severity {
			pending, handled[p.ID] = append(pending, p), true
		}
	}

	waits := t.waitsByCause(pending, step)
	for _, p := range pending {
		lasted := max(t.watched[p.ID].lasted, waits[p.ID])
		switch {
		case t.isCovered(r, p, after, shown):
			t.watched[p.ID] = &watch{began: look.At, covered: true} // if it outlasts its cause, its wait begins then
		case crowded(after, p):
		case !hasRoom(after, p):
			if !p.Silenced {
				overflow++
			}
		case lasted >= r.For:
			after = append(makeRoom(after), Entry{
				ID: p.ID, Severity: p.Severity, Since: look.At.Add(-lasted).Unix(),
				Witness: p.witness(), Hearsay: p.Hearsay, Silenced: p.Silenced,
			})
		}
	}

	t.forget(r, step, handled)
	sortEntries(after)
	return after, overflow
}

// follow applies a look to the problems that have an entry. It returns the remaining entries, and the IDs that it has dealt with.
func (t *Tracker) follow(
	r Rules, entries []Entry, look Look, shown map[string]Problem, step time.Duration,
) (after []Entry, handled map[string]bool) {
	handled = map[string]bool{}
	for _, e := range entries {
		p, found := shown[e.ID]
		if e.Silenced && found && !p.Silenced { // it has waited, but needs to be selected and to find room like a new one
			t.watched[e.ID] = &watch{began: e.Began(), lasted: max(look.At.Sub(e.Began()), r.For) - step}
			continue
		}

		handled[e.ID] = true
		present := found && p.Severity >= min(r.Severity, finding.Warning) // a critical problem is not over when it becomes a warning
		unheard := t.unheard(e, look)
		w := t.note(e.ID, step, present, len(unheard) > 0)
		w.entered, w.silenced = true, p.Silenced || look.Silenced[e.ID]

		switch {
		case present:
			e = continued(e, p, w)
			e.Witness = w.witnesses.update(e.Witness, p, unheard, look.At)
		case len(unheard) > 0:
			e.Witness = unheard[0] // the next sender must wait for it too
		case e.Ended == 0 && w.absent && w.missed >= r.EndAfter<<min(t.flaps[e.ID].ends, maxFlaps):
			e.Ended, w.unsent = max(look.At.Add(-w.missed).Unix(), e.Since), true
			t.flaps[e.ID] = flap{t.flaps[e.ID].ends + 1, look.At}
		}

		if w.silenced {
			e = heldBack(e)
		}
		excluded := e.Severity < r.Severity || (found && !p.Selected) || look.Excluded[e.ID]
		unwanted := excluded && e.Told == finding.None && !e.Repeat
		if !unwanted && (e.Ended == 0 || !e.Silenced) {
			after = append(after, e)
		}
	}
	return after, handled
}

// advance returns the time that has passed for problems since the last look.
func (t *Tracker) advance(now time.Time) time.Duration {
	step := now.Sub(t.looked)
	if t.watched == nil || step.Abs() > amnesia {
		t.watched, t.flaps, step = map[string]*watch{}, map[string]flap{}, 0
	}
	t.looked, t.moved = now, t.moved || step > 0

	maps.DeleteFunc(t.flaps, func(id string, f flap) bool { return t.watched[id] == nil && now.Sub(f.last) > flapMemory })
	return min(max(step, 0), maxStep)
}

// Measures reports whether the sender has looked for long enough to leave a [Wait] to its successor.
func (t *Tracker) Measures() bool { return t.moved }

// note records the state of a problem in one look.
func (t *Tracker) note(id string, step time.Duration, present, unknown bool) *watch {
	w := t.watched[id]
	if w == nil {
		w, step = &watch{began: t.looked}, 0
		t.watched[id] = w
	}

	absent := !present && !unknown
	if absent && w.absent {
		w.missed += step
	} else {
		w.missed, w.gone = 0, t.looked
	}
	w.lasted, w.seen, w.absent = w.lasted+step, present, absent
	w.confirmed = w.confirmed || (present && step > 0)
	return w
}

// forget drops the pending problems that are gone. It allows for gaps, such as the runs of a container that keeps crashing.
func (t *Tracker) forget(r Rules, step time.Duration, handled map[string]bool) {
	maps.DeleteFunc(t.watched, func(id string, _ *watch) bool {
		return !handled[id] && t.note(id, step, false, false).missed >= min(r.For/4, maxGap)
	})
}

// continued returns the entry of a problem that is present.
func continued(e Entry, p Problem, w *watch) Entry {
	if e.Ended != 0 {
		e.Ended, e.Repeat = 0, e.Repeat || !w.unsent
	}
	w.unsent = false

	if p.Selected && !p.Silenced {
		e.Severity = max(e.Severity, p.Severity)
	}
	return e
}

// heldBack returns an entry without the news that a silence holds back: a beginning, or a higher severity. The end of a problem that
// the receiver may know remains.
func heldBack(e Entry) Entry {
	switch {
	case e.Told != finding.None:
		e.Severity = e.Told
	case !e.Repeat:
		e.Silenced = true
	}
	return e
}
