package gossip

import (
	"errors"
	"slices"
	"sync"

	"starling.dev/starling/internal/syncs"
)

// The limits of the send queue of one peer.
const (
	// QueueBytes limits the bytes of the waiting bulk frames.
	QueueBytes = 8 << 20
	// QueueFrames limits the number of the waiting bulk frames.
	QueueFrames = 8192
	// ControlFrames limits the number of the waiting control frames.
	ControlFrames = 1024
	// ControlFrame is the size limit of a control frame, in bytes.
	ControlFrame = 4 << 10
)

// Errors of sending.
var (
	// ErrQueueFull means that the peer takes frames more slowly than they are sent. The
	// frame was dropped and counted; anti-entropy will deliver its content.
	ErrQueueFull = errors.New("the peer's send queue is full; the frame was dropped")
	// ErrFrameTooLarge means that the frame can never be sent.
	ErrFrameTooLarge = errors.New("frame too large")
	// ErrUnknownMachine means that no address of the machine is known, or that it was
	// removed.
	ErrUnknownMachine = errors.New("no address of the machine is known")
)

// queue holds the frames that wait for one peer. A full queue drops the newest frame,
// because the receiver more likely needs the older ones to make sense of the rest. Control
// frames overtake bulk frames.
type queue struct {
	// wake and urgent have capacity 1, since the writer drains the queue each time it
	// wakes. urgent is only for control frames.
	wake, urgent chan struct{}

	mu      sync.Mutex
	control fifo
	bulk    fifo
	bytes   int // of bulk, headers included
	dropped uint64
}

func newQueue() *queue { return &queue{wake: make(chan struct{}, 1), urgent: make(chan struct{}, 1)} }

func (q *queue) push(f frame, control bool) error {
	if len(f.body) > MaxFrame || control && len(f.body) > ControlFrame {
		return ErrFrameTooLarge
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case control && len(q.control) >= ControlFrames,
		!control && (len(q.bulk) >= QueueFrames || q.bytes+f.size() > QueueBytes):
		q.dropped++
		return ErrQueueFull
	case control:
		q.control = append(q.control, f)
		syncs.Signal(q.urgent)
	default:
		q.bulk = append(q.bulk, f)
		q.bytes += f.size()
	}
	q.signal()
	return nil
}

func (q *queue) signal() { syncs.Signal(q.wake) }

// take moves waiting frames to b, control frames first, until b has at least limit bytes or
// the queue is empty. It returns the number of data frames. These frames are lost if the
// connection breaks before they arrive.
func (q *queue) take(b []byte, limit int) (out []byte, frames int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(b) < limit {
		f, ok := q.control.pop()
		if !ok {
			if f, ok = q.bulk.pop(); !ok {
				break
			}
			q.bytes -= f.size()
		}
		b = appendFrame(b, f)
		if f.kind == frameData {
			frames++
		}
	}
	return b, frames
}

// clear drops all waiting frames.
func (q *queue) clear() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped += uint64(len(q.control) + len(q.bulk))
	q.control, q.bulk, q.bytes = fifo{}, fifo{}, 0
}

// waiting returns the bytes of the waiting bulk frames and the number of waiting control
// frames.
func (q *queue) waiting() (bulk, control int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes, len(q.control)
}

// needsConn reports whether the waiting frames are worth a new connection. Keep-alives and hints are not.
func (q *queue) needsConn() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	matters := func(f frame) bool { return f.kind == framePing || f.kind == framePong }
	return len(q.bulk) > 0 || slices.ContainsFunc(q.control, matters)
}

func (q *queue) drops() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// fifo is a queue of frames in one slice that grows and shrinks.
type fifo []frame

func (f *fifo) pop() (frame, bool) {
	if len(*f) == 0 {
		return frame{}, false
	}
	x := (*f)[0]
	(*f)[0] = frame{}
	if *f = (*f)[1:]; len(*f) == 0 {
		*f = nil // free the memory of a burst
	}
	return x, true
}
