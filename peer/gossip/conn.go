package gossip

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/crdt"
)

// batchBytes is the size of one write: four TLS records.
const batchBytes = 64 << 10

// secureConn is the part of [tls.Conn] that a conn uses.
type secureConn interface {
	net.Conn
	CloseWrite() error
}

// conn is one connection that carries frames. Its writer drains the peer's queue, which
// outlives the connection. Its reader calls the handler and blocks while the handler runs.
type conn struct {
	tls      secureConn
	in       *bufio.Reader
	peer     crdt.MachineID
	instance uint64 // of the peer; see clone.go
	dialedBy crdt.MachineID
	carrier  crdt.MachineID // zero unless a third machine carries the connection
	queue    *queue
	timing   StreamTiming
	handler  func(from crdt.MachineID, frame []byte)
	pongs    func(nonce uint64)
	hints    func(frameType, crdt.MachineID) // may be nil
	paths    func(*conn, frame)              // receives the frames of all other types; may be nil, must not block
	dark     func() bool                     // for tests: reports whether to drop frames to the peer
	sent     *atomic.Uint64                  // counts the bytes of frames
	heard    *atomic.Uint64                  // counts the frames that were read

	surplus  bool            // another connection is kept; this one is only read, until the peer closes it
	after    <-chan struct{} // closed when the replaced connection has ended; nil if none was replaced
	retired  chan struct{}   // closed by retire
	done     chan struct{}   // closed when run returns
	once     sync.Once       // closes retired
	lastUse  moment          // of the last data frame in either direction
	lastPing moment          // of the last ping or pong that arrived
	began    time.Time
	// first is sent before any frame of the queue, which the connection may share with its predecessor.
	first []byte
	// hasPaths means that the peer has sent a frameSeen, and so knows all frames about paths. The release before does not.
	hasPaths atomic.Bool
	errands  atomic.Int32 // calls and questions of the peer that this machine is working on
}

// retire closes the connection gracefully. For at most a second, it still writes the frames
// taken from the queue and reads the frames that the peer has sent.
func (c *conn) retire() {
	c.once.Do(func() {
		close(c.retired)
		time.AfterFunc(min(time.Second, c.timing.DeadAfter/2), c.close)
	})
}

// close closes the connection at once.
func (c *conn) close() { c.tls.Close() }

// run reads and writes frames until the connection ends, and returns the reason. It first
// waits for the end of the connection that it replaces, so that frames stay in order.
func (c *conn) run(ctx context.Context) error {
	defer close(c.done)
	if c.after != nil {
		select {
		case <-c.after:
		case <-ctx.Done():
		}
	}
	c.touch()
	stop := context.AfterFunc(ctx, c.close)
	defer stop()
	if c.surplus {
		defer c.close() // after read, since a close tells the peer that everything was read
		return c.read()
	}
	wrote := make(chan error, 1)
	ended := make(chan struct{})
	go func() { wrote <- c.write(ended) }()
	rerr := c.read()
	close(ended)
	if errors.Is(rerr, errPeerClosed) {
		c.retire() // a peer that retires the connection still reads the frames that the writer has taken
	} else {
		c.close()
	}
	werr := <-wrote
	c.close()
	c.queue.signal() // wakes the writer of the connection that took over
	if werr != nil && !errors.Is(werr, net.ErrClosed) {
		return werr
	}
	return rerr
}

// moment is a time for concurrent use. It keeps the monotonic reading, so a clock that is set does not move it.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) setNow() { m.at.Store(new(time.Now())) }

func (m *moment) get() time.Time {
	if at := m.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

func (c *conn) touch() { c.lastUse.setNow() }

func (c *conn) idleFor(now time.Time) time.Duration {
	return now.Sub(c.lastUse.get())
}

func (c *conn) pingedWithin(d time.Duration) bool {
	return time.Since(c.lastPing.get()) < d
}

// read handles frames until the connection ends. The peer sends something every KeepAlive,
// so it is dead if nothing arrives for DeadAfter. The time that the handler takes is not
// included.
func (c *conn) read() error {
	for {
		f, err := readFrame(c.in)
		if err != nil {
			return readError(err, c.timing.DeadAfter)
		}
		c.heard.Add(1)
		switch f.kind {
		case frameData:
			c.touch()
			c.handler(c.peer, f.body)
		case framePing:
			c.lastPing.setNow()
			// A full queue drops the pong; the sender of the ping has a deadline.
			_ = c.queue.push(frame{framePong, f.body}, true)
		case frameDoubt, frameLost:
			if len(f.body) == len(crdt.MachineID{}) && c.hints != nil {
				c.hints(f.kind, crdt.MachineID(f.body))
			}
		case framePong:
			c.lastPing.setNow()
			if len(f.body) == 8 {
				c.pongs(binary.BigEndian.Uint64(f.body))
			}
		default:
			if c.paths != nil {
				c.paths(c, f)
			}
		}
	}
}

var (
	errPeerClosed = errors.New("the peer closed the connection")
	errSilence    = errors.New("nothing was heard")
)

func readError(err error, silence time.Duration) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w for %s", errSilence, silence)
	}
	if errors.Is(err, io.EOF) {
		return errPeerClosed
	}
	return err
}

// liveReader sets a new deadline for each read of the socket, so that a large frame may
// take any time as long as it makes progress.
type liveReader struct{ c *conn }

func (l liveReader) Read(b []byte) (int, error) {
	if err := l.c.tls.SetReadDeadline(time.Now().Add(l.c.timing.DeadAfter)); err != nil {
		return 0, err
	}
	return l.c.tls.Read(b)
}

// write drains the queue into the connection. It writes at once if the connection was idle
// or control frames wait. On a busy connection it gathers frames for Coalesce and writes
// them in one batch.
func (c *conn) write(ended <-chan struct{}) error {
	idle := time.NewTimer(c.timing.KeepAlive)
	defer idle.Stop()
	if len(c.first) > 0 {
		if err := c.flush(c.first); err != nil {
			c.close()
			return err
		}
	}

	var batch []byte
	for {
		select {
		case <-c.retired:
			_ = c.tls.CloseWrite() // the reader reports a broken connection
			return nil
		default:
		}
		last := time.Now()
		var frames int
		batch, frames = c.queue.take(batch[:0], batchBytes)
		if frames > 0 {
			c.touch()
		}
		if len(batch) > 0 {
			if err := c.flush(batch); err != nil {
				c.close()
				return err
			}
			idle.Reset(c.timing.KeepAlive)
		}
		if cap(batch) > 4*batchBytes {
			batch = nil // don't keep the buffer of a huge frame
		}
		if !c.pause(ended, idle, last) {
			return nil
		}
	}
}

// pause waits until there may be frames to write. It returns false once the reader has
// ended.
func (c *conn) pause(ended <-chan struct{}, idle *time.Timer, last time.Time) bool {
	select {
	case <-c.queue.wake:
	case <-idle.C:
		_ = c.queue.push(frame{kind: frameIdle}, true)
		return true
	case <-c.retired:
		return true
	case <-ended:
		return false
	}
	rest := c.timing.Coalesce - time.Since(last)
	if bulk, control := c.queue.waiting(); rest <= 0 || control > 0 || bulk >= batchBytes {
		return true
	}
	gather := time.NewTimer(rest)
	defer gather.Stop()
	select {
	case <-gather.C:
	case <-c.queue.urgent:
	case <-c.retired:
	case <-ended:
		return false
	}
	return true
}

func (c *conn) flush(batch []byte) error {
	if c.dark != nil && c.dark() {
		return nil
	}
	if err := c.tls.SetWriteDeadline(time.Now().Add(c.timing.WriteTimeout)); err != nil {
		return err
	}
	_, err := c.tls.Write(batch)
	c.sent.Add(uint64(len(batch)))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("the peer took nothing for " + c.timing.WriteTimeout.String())
	}
	return err
}
