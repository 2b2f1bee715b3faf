package record

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// A round brings a copy up to date. The home calls Begin, the receiver Accept and Complete. After the last
// round of a move, the home calls Give.

// Begin returns the data to send, and the number of the round.
func (r *Record) Begin(v host.Volume, s host.Send) (*Data, int64, error) {
	d, err := r.Held(v.Claim.Version(v.ID))
	if err != nil {
		return nil, 0, err
	}
	if s.Pods != nil && slices.ContainsFunc(d.Users, func(id string) bool { return !slices.Contains(s.Pods, id) }) {
		return nil, 0, api.Errorf(api.VolumeUnplaced, "a pod may still be using the volume although its spec no longer mounts it; find the pod with `peer status`, and fix or delete it")
	}
	if s.Purpose == host.SendLast && len(d.Users) > 0 {
		return nil, 0, ErrInUse
	}
	r.Round++
	if s.Purpose == host.SendLast {
		d.Round = r.Round
	}
	return d, r.Round, nil
}

var errOutdated = errors.New("the receiver knows a newer state of the volume")

// Accept returns the data that a round may change. If that is a Copy, it must change atomically.
func (r *Record) Accept(v host.Volume, round int64, p host.Purpose) (*Data, error) {
	version := v.Claim.Version(v.ID)
	if r.Learn(v.ID, v.Claim).Version(v.ID) != version {
		return nil, errOutdated
	}
	d := cmp.Or(r.Find(v.ID, Partial), r.Find(v.ID, Copy))
	switch {
	case d == nil:
		d = r.Add(v.ID, Partial)
	case d.HasRound(v, round):
		d = r.Add(v.ID, Partial) // the home's disk may have been restored, and lack writes that the copy has
	case p == host.SendAhead:
		d.Role = Partial
	}
	d.Unwanted = 0
	return d, nil
}

// HasRound reports whether data, which may be nil, is a copy that has got a round of a volume's home, or a later one.
func (d *Data) HasRound(v host.Volume, round int64) bool {
	return d != nil && d.Role == Copy && d.Claim.Version(v.ID) == v.Claim.Version(v.ID) && d.Round >= round
}

// Complete records that all data of a round is on the disk. It was current at the given time.
// Any other copy is set aside.
func (r *Record) Complete(d *Data, v host.Volume, round int64, p host.Purpose, at time.Time) {
	d.Claim, d.Round, d.Time = v.Claim, round, at
	if p != host.SendAhead {
		if old := r.Find(v.ID, Copy); old != nil {
			old.Role = Aside
		}
		d.Role = Copy
	}
}

// Give makes the receiver of the last round the home. The data here becomes a copy.
func (r *Record) Give(v host.Volume, round int64, to string, now time.Time) (host.Claim, error) {
	d, err := r.Held(v.Claim.Version(v.ID))
	if err != nil {
		return host.Claim{}, err
	}
	if d.Round != round {
		return host.Claim{}, ErrInUse
	}
	c := d.Claim
	c.Machine, c.Generation, c.Change, c.Round = to, c.Generation+1, 0, round
	if !c.Sync {
		d.Role, d.Time = Copy, now
	}
	return r.Learn(v.ID, c), nil
}
