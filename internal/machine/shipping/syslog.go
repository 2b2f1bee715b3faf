package shipping

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/wake"
	"starling.dev/starling/oci"
)

const (
	// priority is the facility user with the severity info. Many programs write all their lines to the standard error output.
	priority = 14
	// maxDatagram is the size at which a message over UDP is cut.
	maxDatagram = 8000
	// refusalWithin is how long a sender listens for the end of its connection.
	refusalWithin = 5 * time.Millisecond
)

// syslog sends messages of RFC 5424: one in each datagram, or each after its length over TCP and TLS.
type syslog struct {
	address *url.URL
	tls     *tls.Config
	machine string

	conn   net.Conn // nil until there are lines
	socket net.Conn // below conn
}

func (s *syslog) close() {
	if s.conn != nil {
		s.socket.Close()
		s.conn = nil
	}
}

func (s *syslog) send(ctx context.Context, batch []excerpt) error {
	if s.conn != nil && s.closedByReceiver() != nil { // it may end idle connections
		s.close()
	}
	if s.conn == nil {
		if err := s.dial(ctx); err != nil {
			return fmt.Errorf("%s: %w", s.address.Host, withoutOwnPort(err))
		}
	}
	socket := s.socket
	defer context.AfterFunc(ctx, func() { socket.Close() })()

	err := s.write(batch)
	if err == nil {
		err = s.awaitDelivery(ctx)
	}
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

func (s *syslog) write(batch []excerpt) error {
	var frames, message []byte
	for _, e := range batch {
		for _, l := range e.lines {
			message = s.appendMessage(message[:0], e, l)
			if !s.isUDP() {
				frames = fmt.Appendf(frames, "%d %s", len(message), message)
			} else if _, err := s.conn.Write(message[:min(len(message), maxDatagram)]); err != nil {
				return err
			}
		}
	}
	if s.isUDP() {
		return nil
	}
	_, err := s.conn.Write(frames)
	return err
}

func (s *syslog) appendMessage(to []byte, e excerpt, l oci.LogLine) []byte {
	source := e.log.Pod.Namespace + "/" + e.log.Pod.Name + "/" + e.log.Container
	at := l.At.UTC().Format("2006-01-02T15:04:05.000000Z")
	return fmt.Appendf(to, "<%d>1 %s %s %.48s %.128s %s - %s", priority, at, s.machine, e.workload(), source, l.Stream, l.Text)
}

// awaitDelivery waits until the receiver's kernel has taken all that was written. The protocol confirms nothing.
func (s *syslog) awaitDelivery(ctx context.Context) error {
	raw, err := s.socket.(syscall.Conn).SyscallConn() // true of TCP and UDP
	for pause := refusalWithin; err == nil; pause = min(2*pause, time.Second) {
		queued := 0
		if err := raw.Control(func(fd uintptr) { queued, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) }); err != nil {
			return err
		}
		if err == nil {
			err = s.closedByReceiver()
		}
		if queued == 0 {
			break
		}
		wake.After(ctx, pause)
	}
	return err
}

// closedByReceiver returns an error if the receiver has ended the connection, or has refused a datagram.
func (s *syslog) closedByReceiver() error {
	if err := s.conn.SetReadDeadline(time.Now().Add(refusalWithin)); err != nil {
		return err
	}

	_, err := s.conn.Read(make([]byte, 512))
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	case err == nil:
		return errors.New("it answers, which no receiver of syslog does; check the port, and whether it needs tls://")
	case errors.Is(err, io.EOF):
		return errors.New("it has closed the connection")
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
