package volumes

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// A home that has withdrawn can't write, but may still read, as with a full disk. The machine that takes over asks it for a last round
// once it has the volume's lease, since the pods there have stopped permanently by then. The home writes nothing for that round.

const (
	// answerTime is how long a failover waits for the home to say that it can read the data.
	answerTime = 5 * time.Second
	// lastAttempts is how often a last round that has begun is tried.
	lastAttempts = 3
)

// fetchLastCopy brings this machine's copy up to date for a failover, and reports whether that has all writes now.
// After a failure, the copy is as it was.
func (s *Store) fetchLastCopy(ctx context.Context, v host.Volume, self string) bool {
	if s.Withdrawn == nil || !s.Withdrawn(ctx, v.Claim.Machine) {
		return false
	}
	n := s.name(v.Key)
	r, _ := n.read() // Hold reports the error
	d := r.Find(v.ID, record.Copy)
	if d == nil {
		return false
	}

	request := round{Volume: v, Send: host.Send{To: self}, Used: n.disk(d).usage(), Wanted: true}
	for range lastAttempts {
		begun, err := s.askHome(ctx, request)
		if err == nil {
			return true
		}
		s.Log.Warn("the home of a volume has not sent its last copy", "object", v.Key, "error", err)
		if !begun || errors.Is(err, errStalled) {
			break
		}
	}
	return false
}

// askHome asks for the last round, and waits for its end. begun says whether the home has agreed.
func (s *Store) askHome(ctx context.Context, request round) (begun bool, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(answerTime, func() { cancel(errStalled) })
	defer silence.Stop()

	dial := func(ctx context.Context) (*Call, error) { return s.Dial(ctx, request.Volume.Claim.Machine) }
	err = transmit(ctx, dial, request, request.patience(), func(io.Reader, io.Writer) error {
		begun = true
		silence.Stop()
		return nil
	})
	return begun, err
}

// sendLastCopy answers the request for a last round. The data only goes to a machine that a manager has chosen for it.
func (s *Store) sendLastCopy(ctx context.Context, request round, caller chunks) error {
	v := s.Known(ctx, request.Volume.Key).Live
	isExpected := v != nil && v.Version() == request.Volume.Claim.Version(request.Volume.ID) && v.Receives(request.To)
	if !isExpected || s.Withdrawn == nil || !s.Withdrawn(ctx, v.Claim.Machine) {
		return api.Errorf(api.Unauthorized, "the home does not expect a failover to this machine")
	}

	n := s.name(v.Key)
	if err := n.starting.take(ctx); err != nil {
		return err
	}
	defer n.starting.release()

	r, err := n.read()
	if err != nil {
		return err
	}
	d := r.Find(v.ID, record.Home)
	if d == nil || d.Claim.Version(v.ID) != v.Version() {
		return record.ErrNotHeld
	}
	if err := cmp.Or(s.Probe(v.Key), n.mount(n.disk(d))); err != nil {
		return err
	}
	if _, err := os.ReadDir(n.disk(d).data()); err != nil {
		return err
	}
	if err := caller.Send(&apiv1.Chunk{}); err != nil {
		return err
	}

	last := round{Volume: v.Volume, Send: host.Send{To: request.To}, Number: r.Round + 1, Unrecorded: true}
	last.Volume.Live = true // a snapshot needs space, and nothing changes the files
	return s.send(ctx, s.held(v.Volume, d), last)
}
