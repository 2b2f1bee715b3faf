package shipping

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/url"
	"os"
	"syscall"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

const (
	// priority is the facility user with the severity info. Many programs write all their lines to the standard error output.
	priority = 14
	// maxMessage is the most bytes in a message, with its header and newline. By default, rsyslog takes 8,096 and parses the rest as
	// further messages, whose headers a container could then choose.
	maxMessage = 8000
	// Datagrams go out in bursts that fill a small part of a receiver's buffer, which Linux limits to 208 KiB by default. Each takes
	// about datagramOverhead bytes there beside its content.
	burstBytes       = 32 << 10
	datagramOverhead = 1 << 10
	burstPause       = 5 * time.Millisecond
	// refusalWithin is how long a sender listens for the end of its connection.
	refusalWithin = 5 * time.Millisecond
)

// syslog sends messages of RFC 5424: one in each datagram, or each after its length over TCP and TLS.
type syslog struct {
	address *url.URL
	tls     *tls.Config
	machine string
	pause   func(context.Context, time.Duration) bool // between bursts
	lost    func(what, remedy string)

	conn    net.Conn // nil until there are lines
	socket  net.Conn // below conn
	hangups hangups
}

func (s *syslog) close() {
	if s.conn != nil {
		s.socket.Close()
		s.conn = nil
	}
}

func (s *syslog) send(ctx context.Context, batch []excerpt) error {
	if s.conn != nil && s.closedByReceiver(refusalWithin) != nil { // it may end idle connections
		s.close()
		if !s.isUDP() && s.hangups.record(time.Now()) {
			s.lost(s.address.Host+" keeps ending connections that are in use", "if it is a balancer, repair the servers behind it")
		}
	}

	isNew := s.conn == nil
	if isNew {
		s.hangups.opened = time.Now()
		if err := s.dial(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.address.Host, withoutOwnPort(err))
		}
	}
	socket := s.socket
	defer context.AfterFunc(ctx, func() { socket.Close() })()

	err := s.write(ctx, batch)
	if err == nil {
		err = s.awaitDelivery(ctx)
	}
	if err == nil && isNew && !s.isUDP() {
		err = s.awaitProbation()
	}
	s.hangups.used = time.Now()

	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s does not take the lines in time", s.address.Host)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.address.Host, withoutOwnPort(err))
	}
	return nil
}

func (s *syslog) isUDP() bool { return s.address.Scheme == "udp" }

func (s *syslog) dial(ctx context.Context) (err error) {
	network := "tcp"
	if s.isUDP() {
		network = "udp"
	}
	if s.socket, err = (&net.Dialer{}).DialContext(ctx, network, s.address.Host); err != nil {
		return err
	}
	if s.address.Scheme != "tls" {
		s.conn = s.socket
		return nil
	}

	s.tls.ServerName = s.address.Hostname()
	secure := tls.Client(s.socket, s.tls)
	s.conn = secure
	return secure.HandshakeContext(ctx)
}

func (s *syslog) write(ctx context.Context, batch []excerpt) error {
	if s.isUDP() {
		return s.writeDatagrams(ctx, batch)
	}

	var frames []byte
	for message := range s.messages(batch) {
		// rsyslog and syslog-ng drop the newline. It keeps the messages apart at a receiver that ignores the length.
		frames = fmt.Appendf(frames, "%d %s\n", len(message)+1, message)
	}
	_, err := s.conn.Write(frames)
	return err
}

func (s *syslog) writeDatagrams(ctx context.Context, batch []excerpt) error {
	burst := 0
	for message := range s.messages(batch) {
		if burst >= burstBytes {
			s.pause(ctx, burstPause) // the end of ctx closes the socket
			burst = 0
		}
		if _, err := s.conn.Write(message); err != nil {
			return err
		}
		burst += len(message) + datagramOverhead
	}
	return nil
}

// messages yields one message for each line, or several with the same header for a long one. It reuses the slice.
func (s *syslog) messages(batch []excerpt) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var message []byte
		for _, e := range batch {
			for _, l := range e.lines {
				message = s.appendHeader(message[:0], e, l)
				header := len(message)
				for rest, first := l.Text, true; first || rest != ""; first = false {
					size := fitting(rest, maxMessage-header-len("\n"))
					message, rest = append(message[:header], rest[:size]...), rest[size:]
					if !yield(message) {
						return
					}
				}
			}
		}
	}
}

func (s *syslog) appendHeader(to []byte, e excerpt, l oci.LogLine) []byte {
	source := e.log.Pod.Namespace + "/" + e.log.Pod.Name + "/" + e.log.Container
	at := l.At.UTC().Format("2006-01-02T15:04:05.000000Z")
	return fmt.Appendf(to, "<%d>1 %s %.255s %.48s %.128s %s - ", priority, at, s.machine, e.workload(), source, l.Stream)
}

// fitting returns the length of the longest prefix of a text that has at most room bytes, and splits no character.
func fitting(text string, room int) int {
	if len(text) <= room {
		return len(text)
	}
	for size := room; size > room-utf8.UTFMax; size-- {
		if utf8.RuneStart(text[size]) {
			return size
		}
	}
	return room // it is not UTF-8
}

// awaitDelivery waits until the receiver's kernel has taken all that was written. The protocol confirms nothing.
func (s *syslog) awaitDelivery(ctx context.Context) error {
	raw, err := s.socket.(syscall.Conn).SyscallConn() // true of TCP and UDP
	backoff := retry.Backoff{First: refusalWithin, Max: time.Second}
	for err == nil {
		queued := 0
		if err := raw.Control(func(fd uintptr) { queued, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) }); err != nil {
			return err
		}
		if err == nil {
			err = s.closedByReceiver(refusalWithin)
		}
		if queued == 0 {
			break
		}
		syncs.After(ctx, backoff.Next())
	}
	return err
}

// awaitProbation waits until a new connection has lasted long enough to have a server at its other end.
func (s *syslog) awaitProbation() error {
	err := s.closedByReceiver(probation)
	if errors.Is(err, errClosed) || errors.Is(err, syscall.ECONNRESET) {
		return errors.New("it accepts connections and soon ends them, like a balancer without a working server")
	}
	return err
}

var errClosed = errors.New("it has closed the connection")

// closedByReceiver returns an error if the receiver ends the connection, or refuses a datagram, within some time.
func (s *syslog) closedByReceiver(within time.Duration) error {
	if err := s.conn.SetReadDeadline(time.Now().Add(within)); err != nil {
		return err
	}

	_, err := s.conn.Read(make([]byte, 512))
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	case err == nil:
		return errors.New("it answers, which no receiver of syslog does; check the port, and whether it needs tls://")
	case errors.Is(err, io.EOF):
		return errClosed
	}
	return err
}

// withoutOwnPort leaves the addresses out of an error. The local one changes with each attempt, and would change the finding too.
func withoutOwnPort(err error) error {
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Err
	}
	return err
}
