package past

import (
	"cmp"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
)

// Kind says where a state comes from. But for [Backup], these are the roles of [apiv1.VolumeData].
type Kind string

// The kinds that are treated apart.
const (
	Timed  Kind = "timed snapshot"
	Copy   Kind = "copy"
	Backup Kind = "backup"
)

// kinds lists those of all states. Of two states of one instant, the one with the earlier kind is quicker to get, or more exact.
var kinds = []Kind{Timed, "snapshot", "set aside", "deleted", "discarded", Copy, Backup}

// State is an earlier state of a volume.
type State struct {
	Kind Kind
	// Name is the ID of a backup, or else that of the data on Machine.
	Machine, Name string
	// The volume had this state at Time. For a timed snapshot, it kept that until at least Until. The other kinds show one instant
	// between the two. Both are zero if that is unknown.
	Time, Until time.Time
	// Bytes is the space that only this state takes, or 0 if that is unknown.
	Bytes int64
	// Before is the change set that it precedes, or "".
	Before string
	// Earlier marks the backup of an earlier volume of the name, or of another cluster.
	Earlier bool
}

// ID returns the name by which commands take the state.
func (s State) ID() string {
	if s.Kind == Backup {
		return s.Name
	}
	return s.Machine + "/" + s.Name
}

// List returns the states among some data and backups of one volume, oldest first.
func List(data []*apiv1.VolumeData, backups []*apiv1.VolumeBackup) (list []State) {
	for _, d := range data {
		s := State{Kind: Kind(d.GetRole()), Machine: d.GetMachine(), Name: d.GetName(), Before: d.GetBefore()}
		s.Time, s.Until = timeOf(d.GetTimeMs()), timeOf(max(d.GetTimeMs(), d.GetUntilMs()))
		s.Bytes = d.GetUsed()
		if s.Kind == Timed {
			s.Bytes = d.GetOwn()
		}
		if slices.Contains(kinds, s.Kind) {
			list = append(list, s)
		}
	}
	for _, b := range backups {
		at := timeOf(b.GetTimeMs())
		list = append(list, State{Kind: Backup, Name: b.GetId(), Time: at, Until: at, Earlier: b.GetEarlier()})
	}

	now := time.Now() // data that was just set aside has no time yet
	slices.SortStableFunc(list, func(a, b State) int { return cmp.Or(a.Time, now).Compare(cmp.Or(b.Time, now)) })
	return list
}

func timeOf(ms int64) time.Time {
	if ms <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// Moment is a time that a person has named.
type Moment struct {
	// Last is its last millisecond.
	Last time.Time
	// LastForBackups is later if the person has named a minute: a backup that is due at 03:00 begins a little after that.
	LastForBackups time.Time
}

// Choose returns the state that is closest to a moment, and has no later write. It skips copies while a home still changes them.
func Choose(list []State, at Moment, hasHome bool) (best State, found bool) {
	for _, s := range list {
		if !s.precedes(at) || (s.Kind == Copy && hasHome) {
			continue
		}
		closer := s.Instant(at).Compare(best.Instant(at))
		if !found || cmp.Or(closer, cmp.Compare(slices.Index(kinds, best.Kind), slices.Index(kinds, s.Kind))) >= 0 {
			best, found = s, true
		}
	}
	return best, found
}

// Preceding returns the state on a machine from just before a change set. A timed snapshot comes last, since that has to be copied.
func Preceding(list []State, machine, set string) (best State, found bool) {
	for _, s := range list {
		if s.Machine == machine && s.Before == set && (!found || best.Kind == Timed) {
			best, found = s, true
		}
	}
	return best, found
}

func (s State) precedes(at Moment) bool {
	switch s.Kind {
	case Timed:
		return !s.Time.After(at.Last)
	case Backup:
		return !s.Time.After(at.LastForBackups)
	}
	return !s.Time.IsZero() && !s.Until.After(at.Last)
}

// Instant returns the last time up to a moment at which the volume is known to have had the state.
func (s State) Instant(at Moment) time.Time {
	switch {
	case s.Kind != Timed:
		return s.Time
	case s.Until.After(at.Last):
		return at.Last
	}
	return s.Until
}

// Layout formats an instant exactly, in a form that --at takes.
const Layout = "2006-01-02 15:04:05.000 -07:00"
