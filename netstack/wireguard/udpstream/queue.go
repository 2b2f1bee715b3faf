package udpstream

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// batchBytes is the size of one write. It holds the largest datagram.
	batchBytes = lengthSize + maxDatagram
	// maxBatches bounds a queue to 2 MiB.
	maxBatches = 32
	// smallBacklog is the number of bytes that may wait for any time, such as a handshake during a dial.
	smallBacklog = 16 << 10
)

// batch is datagrams that were queued at about one time.
type batch struct {
	frames []byte // each datagram after its length
	count  int
	at     time.Time
}

// batches lets idle forwarders hold no buffers for their queues.
var batches = sync.Pool{New: func() any { return &batch{frames: make([]byte, 0, batchBytes)} }}

func (b *batch) release() {
	*b = batch{frames: b.frames[:0]}
	batches.Put(b)
}

// queue holds the datagrams that wait for the connection. It never blocks, and drops the oldest.
type queue struct {
	// Both signal that the queue is not empty: ready to the session's writer, and demand to the dialler.
	ready, demand chan struct{}

	mu    sync.Mutex
	list  []*batch // oldest first
	bytes int      // of all frames in list
}

func newQueue() *queue { return &queue{ready: make(chan struct{}, 1), demand: make(chan struct{}, 1)} }

// push copies datagrams into the queue. All but the last have the given size.
func (q *queue) push(datagrams []byte, size int, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for datagram := range slices.Chunk(datagrams, size) {
		b := q.batchForLocked(lengthSize+len(datagram), now)
		b.frames = binary.BigEndian.AppendUint16(b.frames, uint16(len(datagram)))
		b.frames = append(b.frames, datagram...)
		b.count++
		q.bytes += lengthSize + len(datagram)
	}
	syncs.Signal(q.ready)
	syncs.Signal(q.demand)
}

// batchForLocked returns the newest batch, after adding one if it is too old or lacks the room.
func (q *queue) batchForLocked(room int, now time.Time) *batch {
	if len(q.list) > 0 {
		last := q.list[len(q.list)-1]
		if len(last.frames)+room <= batchBytes && now.Sub(last.at) < grain {
			return last
		}
	}
	if len(q.list) == maxBatches {
		q.shiftLocked().release()
	}

	b := batches.Get().(*batch)
	b.at = now
	q.list = append(q.list, b)
	return b
}

// pop returns the oldest batch that has not waited too long, or nil. The caller releases it.
func (q *queue) pop(now time.Time) *batch {
	q.mu.Lock()
	defer q.mu.Unlock()

	for q.bytes > smallBacklog && now.Sub(q.list[0].at) > maxDelay {
		q.shiftLocked().release()
	}
	if len(q.list) == 0 {
		return nil
	}
	if len(q.list) > 1 {
		syncs.Signal(q.ready)
	}
	return q.shiftLocked()
}

func (q *queue) shiftLocked() *batch {
	b := q.list[0]
	q.list = slices.Delete(q.list, 0, 1)
	q.bytes -= len(b.frames)
	return b
}

func (q *queue) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.list) == 0
}

func (q *queue) clear() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.list) > 0 {
		q.shiftLocked().release()
	}
}
