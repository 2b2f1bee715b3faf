package server

import (
	"context"
	"math"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/machine/sources"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// run is the period in which an object's steps worked on one revision.
type run struct {
	from  int64  // when the revision was written, in Unix milliseconds; 0 if the run was selected by time
	until uint64 // clock reading at the end of the run
}

// statusAt returns the state of an object's steps at the end of a run.
func (s *Server) statusAt(ctx context.Context, key api.Key, when string) (*apiv1.StatusResponse, error) {
	out := &apiv1.StatusResponse{}
	var r run
	if err := s.read(ctx, func(c *peer.Core) *api.Error {
		out.View = sources.View(c)
		o, fault := newest(c, key)
		if fault == nil {
			r, fault = runOf(key, o, when)
		}
		return fault
	}); err != nil {
		return nil, err
	}
	seen, err := s.cfg.Driver.SeeAt(ctx, key, r.until)
	if err != nil {
		return nil, wire.Error(err)
	}
	if seen.Object == nil {
		return nil, wire.Error(api.Errorf(api.NotFound, "%s: the log on %s has no data for %s", key, out.View.GetMachine(), when))
	}
	out.FromMs, out.Objects = r.from, []*apiv1.ObjectState{stateTo(seen)}
	return out, nil
}

// runOf returns the run of a revision, or the whole history up to a time. A revision's run ends when the next revision is
// written or the object is deleted.
func runOf(key api.Key, o *crdt.Object, when string) (r run, fault *api.Error) {
	revs, fault := revsAt(key, o, when)
	if fault != nil {
		return r, fault
	}
	if t, err := time.Parse(time.RFC3339, when); err == nil {
		return run{until: afterTime(t)}, nil
	}
	r.until = math.MaxUint64
	var began uint64
	for _, id := range revs {
		rev, _ := o.Rev(id)
		began = max(began, rev.Stamp)
		r.from = max(r.from, crdt.Millis(rev.HLC))
	}
	for _, rev := range o.Revs() {
		if (rev.IsRev || rev.Deletes) && rev.Refused == "" && rev.Stamp > began {
			r.until = min(r.until, rev.Stamp-1)
		}
	}
	return r, nil
}

// afterTime returns the first clock reading after t. A time without a fraction stands for the
// whole second, as people copy it from a list.
func afterTime(t time.Time) uint64 {
	unit := time.Millisecond
	if t.Nanosecond() == 0 {
		unit = time.Second
	}
	return uint64(t.Add(unit).UnixMilli()) << 16
}

// revsAt returns the revisions that a name denotes, or those that were current at a time (RFC 3339).
func revsAt(key api.Key, o *crdt.Object, when string) (revs []crdt.ID, fault *api.Error) {
	if t, err := time.Parse(time.RFC3339, when); err == nil {
		revs = o.HeadsAt(afterTime(t))
	} else if revs, err = o.ParseRev(when); err != nil {
		return nil, revFault(key, o, when, err)
	}
	if len(revs) == 0 {
		return nil, api.Errorf(api.NotFound, "%s did not exist at %s", key, when)
	}
	return revs, nil
}
