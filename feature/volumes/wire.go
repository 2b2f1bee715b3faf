package volumes

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"connectrpc.com/connect"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
)

// A round is one call of SendVolume. Its first chunk is the round as JSON. The receiver answers with an empty
// chunk when it is ready. All later chunks belong to package mirror.

// Call is the sender's end of the call.
type Call = connect.BidiStreamForClientSimple[apiv1.Chunk, apiv1.Chunk]

// chunks is either end of the call.
type chunks interface {
	Send(*apiv1.Chunk) error
	Receive() (*apiv1.Chunk, error)
}

func bytesOf(c chunks) (io.Reader, io.Writer) {
	return &apiv1.ChunkReader[*apiv1.Chunk]{Receive: c.Receive}, apiv1.ChunkWriter(func(b []byte) error { return c.Send(&apiv1.Chunk{Data: b}) })
}

// patience returns how long a round may be silent. The receiver may have to pull images, or to read all of the data.
func (r round) patience() time.Duration {
	const slowDisk = 10 << 20 // bytes per second
	return 5*time.Minute + time.Duration(r.Used/slowDisk)*time.Second + time.Duration(len(r.Images))*time.Hour
}

var errStalled = errors.New("the transfer has stalled; check the disks of both machines")

// watched reports each chunk that has passed.
type watched struct {
	chunks
	passed func()
}

func (w watched) Send(c *apiv1.Chunk) error {
	defer w.passed()
	return w.chunks.Send(c)
}

func (w watched) Receive() (*apiv1.Chunk, error) {
	defer w.passed()
	return w.chunks.Receive()
}

// call announces a round, lets send transfer the data, and waits until the receiver has stored it.
func (s *Store) call(ctx context.Context, r round, patience time.Duration, send func(io.Reader, io.Writer) error) error {
	dial := func(ctx context.Context) (*Call, error) { return s.Dial(ctx, r.To) }
	return transmit(ctx, dial, r, patience, send)
}

// dialer opens a call of SendVolume or ImportVolume.
type dialer = func(context.Context) (*Call, error)

// transmit is [Store.call] for any announcement.
func transmit(ctx context.Context, dial dialer, announcement any, patience time.Duration, send func(io.Reader, io.Writer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(patience, func() { cancel(errStalled) })
	defer watchdog.Stop()
	stream, err := dial(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer context.AfterFunc(ctx, func() { _ = stream.CloseRequest() })() // the client notices the end only then
	header, _ := json.Marshal(announcement)                              // it is plain data
	_ = stream.Send(&apiv1.Chunk{Data: header})                          // Receive has the reason
	if _, err = stream.Receive(); err == nil {
		in, out := bytesOf(watched{stream, func() { watchdog.Reset(patience) }})
		if err = send(in, out); err == nil || errors.Is(err, io.EOF) {
			_ = stream.CloseRequest()
			_, theirs := io.Copy(io.Discard, in)
			err = cmp.Or(theirs, err)
		}
	}
	err = cmp.Or(context.Cause(ctx), err)
	cancel(nil)
	_, _ = stream.CloseRequest(), stream.CloseResponse()
	if theirs, ok := errors.AsType[*connect.Error](err); ok {
		if theirs.Code() == connect.CodeResourceExhausted {
			return api.Errorf(api.DiskFull, "%s", theirs.Message())
		}
		return errors.New(theirs.Message())
	}
	return err
}

// Serve stores a round that a machine sends. abort must end the reading of the stream.
func (s *Store) Serve(ctx context.Context, from crdt.MachineID, stream *connect.BidiStream[apiv1.Chunk, apiv1.Chunk], abort func()) error {
	header, err := stream.Receive()
	if err != nil {
		return err
	}
	r, err := parseRound(header.GetData())
	if err == nil && r.Pair != nil && s.synced != nil {
		return s.synced.answer(ctx, from, *r.Pair, stream)
	}
	if err == nil && r.Wanted {
		return s.sendLastCopy(ctx, r, stream)
	}
	if err == nil {
		err = s.authorize(ctx, from, &r)
	}
	for _, image := range r.Images {
		if err == nil {
			err = s.Pull(ctx, image)
		}
	}
	if err != nil {
		return err
	}
	return answerFor(s.receiveFrom(ctx, r, stream, abort))
}

// receiveFrom stores a round whose announcement has been read from a call.
func (s *Store) receiveFrom(ctx context.Context, r round, sender chunks, abort func()) error {
	unbuffered, out := bytesOf(sender)
	in := bufio.NewReader(unbuffered)
	r.awaitSender = sync.OnceValue(func() error {
		if err := sender.Send(&apiv1.Chunk{}); err != nil {
			return err
		}
		_, err := in.Peek(1)
		return err
	})

	return s.receive(ctx, r, func(to *mirror.Target, journal string) error {
		if err := r.awaitSender(); err != nil {
			return err
		}
		return to.Receive(in, out, abort, journal)
	})
}

// answerFor returns the error of a round with the code by which the sender recognizes a full disk.
func answerFor(err error) error {
	if e, ok := errors.AsType[*lifecycle.Error](err); ok && e.Code == api.DiskFull {
		return api.Errorf(api.DiskFull, "%w", err)
	}
	return err
}

// parseRound decodes the first chunk of a call.
func parseRound(header []byte) (r round, err error) {
	if len(header) > apiv1.ChunkSize {
		return r, api.Errorf(api.TooLarge, "the announcement of the data has %d bytes, and the limit is %d", len(header), apiv1.ChunkSize)
	}
	err = json.Unmarshal(header, &r)
	return r, err
}

// lag is how long a receiver waits for the changes that the sender has seen.
const lag = 3 * time.Second

// authorize checks a round against this machine's log, and takes the volume's description from there.
func (s *Store) authorize(ctx context.Context, from crdt.MachineID, r *round) error {
	ctx, cancel := context.WithTimeout(ctx, lag)
	defer cancel()
	for {
		if k := s.Known(ctx, r.Volume.Key); k.Wanted && k.Home == from && k.Live.Version() == r.Volume.Claim.Version(r.Volume.ID) && r.Used <= 1<<50 {
			r.Volume, r.untrusted = k.Live.Volume, k.Untrusted
			if k.Images != nil && len(r.Images) > 0 {
				r.Images = *k.Images
			}
			return nil
		}
		if !syncs.After(ctx, 20*time.Millisecond) {
			return api.Errorf(api.Unauthorized, "the receiver does not expect this data from this machine")
		}
	}
}
