package peer

import (
	"errors"
	"time"
)

// errSetBack ends a core whose clock was set back. Its timers are dates, so each would otherwise be late by the size of the jump.
var errSetBack = errors.New("the peer is reloading its state, since its clock was set back; check the object, and try again")

// setBackSlack is how far a clock may be set back without that.
const setBackSlack = 30 * time.Second

// clockWatch compares the date with the boot-time clock, which never jumps.
type clockWatch struct {
	// booted is the latest date of the boot that any pair of readings has implied.
	booted time.Time
	// setBack is true once a pair has implied a much earlier one.
	setBack bool
}

func (w *clockWatch) note(now time.Time, sinceBoot time.Duration) {
	booted := now.Round(0).Add(-sinceBoot) // without its monotonic reading
	if booted.After(w.booted) {
		w.booted = booted
	}
	w.setBack = w.setBack || w.booted.Sub(booted) > setBackSlack
}
