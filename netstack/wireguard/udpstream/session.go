package udpstream

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// lengthSize and countSize are the sizes of a datagram's length and of an acknowledgement's number.
	lengthSize, countSize = 2, 8
	// maxDatagram is the largest length that fits.
	maxDatagram = 1<<(8*lengthSize) - 1
	// ackDelay is how long the receiver gathers datagrams for one acknowledgement.
	ackDelay = 10 * time.Millisecond
)

var errReplaced = errors.New("another connection has replaced it")

// session is the life of one connection.
type session struct {
	conn      Conn
	preferred bool // the preferred end has dialled it
	began     time.Time
	window    *window

	received atomic.Uint64 // datagrams that have arrived
	arrived  chan struct{} // signals that received has grown

	once   sync.Once     // sets reason and closes ended
	reason error         // why the session has ended
	ended  chan struct{} // closed before the connection is, which may take seconds
}

func newSession(conn Conn, preferred bool) *session {
	return &session{
		conn: conn, preferred: preferred, began: time.Now(), window: newWindow(conn.SetReadDeadline),
		arrived: make(chan struct{}, 1), ended: make(chan struct{}),
	}
}

// end makes run return. The first reason counts.
func (s *session) end(reason error) {
	s.once.Do(func() {
		s.reason = reason
		close(s.ended)
	})
}

func (s *session) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// run forwards until the session or ctx ends. It closes the connection, and returns the reason.
func (s *session) run(ctx context.Context, to *socket, from *queue, blame func(net.Conn)) error {
	var tasks sync.WaitGroup
	tasks.Go(func() {
		err := s.read(to)
		if errors.Is(err, os.ErrDeadlineExceeded) && !s.hasEnded() {
			blame(s.conn.Conn)
		}
		s.end(err)
	})
	tasks.Go(func() { s.end(s.write(from)) })

	if !syncs.Await(ctx, s.ended) {
		s.end(ctx.Err())
	}
	s.conn.Close()
	tasks.Wait()
	return s.reason
}

// read passes datagrams to the socket until the connection fails.
func (s *session) read(to *socket) error {
	out := &burst{socket: to}
	in := bufio.NewReaderSize(beforeRead{s.conn, out.flush}, lengthSize+maxDatagram)
	for {
		length, err := take(in, lengthSize)
		if err != nil {
			return err
		}

		size := int(binary.BigEndian.Uint16(length))
		if size == 0 {
			count, err := take(in, countSize)
			if err != nil {
				return err
			}
			s.window.acknowledge(binary.BigEndian.Uint64(count), time.Now())
			continue
		}

		datagram, err := take(in, size)
		if err != nil {
			return err
		}
		out.add(datagram)
		s.received.Add(1)
		syncs.Signal(s.arrived)
	}
}

// take returns the next n bytes. They are valid until the next call.
func take(in *bufio.Reader, n int) ([]byte, error) {
	b, err := in.Peek(n)
	if err != nil {
		return nil, err
	}
	_, err = in.Discard(n)
	return b, err
}

// beforeRead calls a function before each read, which may block.
type beforeRead struct {
	io.Reader
	call func()
}

func (r beforeRead) Read(b []byte) (int, error) {
	r.call()
	return r.Reader.Read(b)
}

// write sends datagrams and acknowledgements until the session ends.
func (s *session) write(from *queue) error {
	var ackDue <-chan time.Time // nil while no acknowledgement is owed
	var acknowledged uint64
	for !s.hasEnded() {
		queued, arrived := from.ready, s.arrived
		if s.window.isFull(time.Now()) {
			queued = nil
		}
		if ackDue != nil {
			arrived = nil
		}

		var err error
		select {
		case <-queued:
			err = s.writeBatch(from)
		case <-arrived:
			if s.received.Load() > acknowledged { // the signal may be older than the last acknowledgement
				ackDue = time.After(ackDelay)
			}
		case <-ackDue:
			ackDue, acknowledged = nil, s.received.Load()
			_, err = s.conn.Write(binary.BigEndian.AppendUint64(make([]byte, lengthSize), acknowledged))
		case <-s.window.moved:
		case <-s.ended:
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) writeBatch(from *queue) error {
	now := time.Now()
	b := from.pop(now)
	if b == nil {
		return nil
	}
	defer b.release()

	s.window.send(b.count, now)
	_, err := s.conn.Write(b.frames)
	return err
}
