package past

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// Finder finds the state of one volume.
type Finder struct {
	Volume api.Key
	// Home is its machine, or "".
	Home string
	// Listed has the data of all reachable machines. Without it, only backups count.
	Listed *apiv1.VolumesResponse
	// Backups lists the backups, which takes long. It is nil if the volume has no place for them.
	Backups func() ([]*apiv1.VolumeBackup, error)
	At      Moment
	// Align has the lists of the volumes whose timed snapshots are taken together with its own, which is among them. Optional.
	Align [][]State
}

// Found is the state of a volume for a moment.
type Found struct {
	State
	Instant time.Time
	// Lack says that the volume has no such state. It is "" if it has one.
	Lack string
	// Doubts name the places that were not searched, and that may have a closer state.
	Doubts []string
}

// OnMachines returns the volume's states without its backups, and without those that had been replaced at the moment.
func (f Finder) OnMachines() []State { return f.states(nil) }

func (f Finder) states(backups []*apiv1.VolumeBackup) []State {
	l := lineAt(f.data(), f.At)
	return slices.DeleteFunc(List(f.data(), backups), func(s State) bool { return s.Kind != Backup && l.hasReplaced(s) })
}

// refuseReplaced fails if the volume's line has no state for the moment, and one that it has replaced would have served.
// chosen is the zero value if there is none.
func (f Finder) refuseReplaced(chosen State, hasHome bool) error {
	l := lineAt(f.data(), f.At)
	closest, found := Choose(List(f.data(), nil), f.At, hasHome)
	if !found || !l.hasReplaced(closest) || !l.hasReplaced(chosen) {
		return nil
	}
	const format = "the data of %s was replaced at %s, and there is no state of it from then until %s; " +
		"name another time, or an ID from `peer volume history %[1]s`"
	return api.Errorf(api.NotFound, format, f.Volume, l.began.Format(Layout), f.At.Last.Format(Layout))
}

func (f Finder) data() (list []*apiv1.VolumeData) {
	for _, d := range f.Listed.GetData() {
		if rpc.KeyOf(d.GetKey()) == f.Volume {
			list = append(list, d)
		}
	}
	return list
}

// Find returns the state for the moment. It fails if it finds none, and could not search everywhere.
func (f Finder) Find() (Found, error) {
	hasHome := slices.ContainsFunc(f.data(), func(d *apiv1.VolumeData) bool { return d.GetRole() == "home" && d.GetMachine() == f.Home })
	list := f.OnMachines()
	s, found := Choose(list, f.At, hasHome)

	var doubts []error
	silent := f.Listed.GetView().GetUnreachable()
	if slices.Contains(silent, f.Home) {
		doubts = append(doubts, api.Errorf(api.MachineUnreachable, "the snapshots of %s are on %s, which can't be reached", f.Volume, f.Home))
	}
	var unsearched string
	if !found || f.At.Last.Sub(s.Instant(f.At)) > recent {
		if len(silent) > 0 && len(doubts) == 0 { // a history stays on a former home
			unsearched = fmt.Sprintf("%s can't be reached, and may have snapshots of %s", strings.Join(silent, ", "), f.Volume)
		}
		if f.Backups != nil {
			backups, err := f.Backups()
			if err != nil {
				doubts = append(doubts, api.Errorf(api.BackupFailed, "the backups of %s can't be listed: %s", f.Volume, rpc.Message(err)))
			}
			list = f.states(backups)
			s, found = Choose(list, f.At, hasHome)
		}
	}

	out := Found{State: s, Instant: s.Instant(f.At)}
	if !found && len(doubts) > 0 {
		return out, doubts[0]
	}
	if err := f.refuseReplaced(s, hasHome); err != nil {
		return out, err
	}
	if s.Kind == Timed {
		common := align(f.Align, f.At)
		out.State, _ = Choose(list, common, hasHome)
		out.Instant = out.State.Instant(common)
	}
	if !found {
		out.Lack = f.lack(list)
	}
	if unsearched != "" && found {
		out.Doubts = append(out.Doubts, unsearched)
	} else if unsearched != "" {
		out.Lack += "; " + unsearched
	}
	for _, doubt := range doubts {
		out.Doubts = append(out.Doubts, doubt.Error())
	}
	return out, nil
}

// recent is how close to a moment a state must be, so that the search ends.
const recent = 90 * time.Second

func (f Finder) lack(list []State) string {
	text := fmt.Sprintf("%s has no state from before %s", f.Volume, f.At.Last.Format(Layout))
	if i := slices.IndexFunc(list, func(s State) bool { return !s.Time.IsZero() && s.Kind != Copy }); i >= 0 {
		text += ", only from " + list[i].Time.Format(Layout) + " on"
	}
	return text
}

// Named returns the state with an ID.
func (f Finder) Named(id string) (_ State, found bool, err error) {
	hasID := func(s State) bool { return s.ID() == id }
	list := f.OnMachines()
	if !slices.ContainsFunc(list, hasID) && f.Backups != nil {
		var backups []*apiv1.VolumeBackup
		backups, err = f.Backups()
		list = List(nil, backups)
	}
	if i := slices.IndexFunc(list, hasID); i >= 0 {
		return list[i], true, nil
	}
	return State{}, false, err
}
