package udpstream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const patience = 20 * time.Second

// end is a UDP port with its forwarder.
type end struct {
	*Forwarder
	t      *testing.T
	port   *net.UDPConn
	dials  atomic.Int32
	dial   atomic.Pointer[func() (Conn, error)]
	blamed atomic.Value // the latest net.Conn
}

func (e *end) setDial(dial func() (Conn, error)) { e.dial.Store(&dial) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listenUDP(t *testing.T) *net.UDPConn {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

func newEnd(t *testing.T, preferred bool) *end {
	e := &end{t: t, port: listenUDP(t)}
	var err error
	e.Forwarder, err = Open(Config{
		Port: uint16(e.port.LocalAddr().(*net.UDPAddr).Port), Preferred: preferred, Log: slog.New(slog.DiscardHandler),
		Dial: func(context.Context) (Conn, error) {
			e.dials.Add(1)
			return (*e.dial.Load())()
		},
		Blame: func(conn net.Conn) { e.blamed.Store(conn) },
	})
	check(t, err)
	e.expect("") // begins the flow

	var running sync.WaitGroup
	running.Go(func() { e.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return e
}

// tcpPair returns both ends of a TCP connection.
func tcpPair() (near, far net.Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	far, err = l.Accept()
	return near, far, err
}

// answer gives the end a new connection, and returns its other side.
func (e *end) answer() (Conn, error) {
	near, far, err := tcpPair()
	if err == nil {
		e.Offer(Conn{far, "m3"})
	}
	return Conn{near, "m3"}, err
}

func pair(t *testing.T) (a, b *end) {
	a, b = newEnd(t, true), newEnd(t, false)
	a.setDial(b.answer)
	b.setDial(a.answer)
	return a, b
}

func (e *end) send(datagram string) {
	e.t.Helper()
	_, err := e.port.WriteToUDPAddrPort([]byte(datagram), e.Addr())
	check(e.t, err)
}

func (e *end) receive(within time.Duration) (string, error) {
	check(e.t, e.port.SetReadDeadline(time.Now().Add(within)))
	buf := make([]byte, maxDatagram)
	n, from, err := e.port.ReadFromUDPAddrPort(buf)
	if err == nil && from != e.Addr() {
		e.t.Errorf("a datagram came from %s, want %s", from, e.Addr())
	}
	return string(buf[:n]), err
}

func (e *end) expect(want string) {
	e.t.Helper()
	if got, err := e.receive(patience); err != nil || got != want {
		e.t.Fatalf("received %d bytes %.20q (%v), want %d bytes %.20q", len(got), got, err, len(want), want)
	}
}

// reach sends a datagram again and again, until it arrives.
func (e *end) reach(other *end, datagram string) {
	e.t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		e.send(datagram)
		if got, _ := other.receive(100 * time.Millisecond); got == datagram {
			return
		}
	}
	e.t.Fatalf("%q never arrived", datagram)
}

func TestDatagramsKeepTheirBoundsAndOrder(t *testing.T) {
	a, b := pair(t)
	var all []string
	for i, size := range []int{1452, 1452, 1452, 32, 32, 1452, 1, 148, 92, 1452, 1452} {
		all = append(all, string(bytes.Repeat([]byte{byte('a' + i)}, size)))
		a.send(all[i])
	}
	for _, datagram := range all {
		b.expect(datagram)
	}

	// One write of several datagrams, as from wireguard-go.
	_, _, err := b.port.WriteMsgUDPAddrPort([]byte("oneTWOx"), segmentControl(3), b.Addr())
	check(t, err)
	for _, datagram := range []string{"one", "TWO", "x"} {
		a.expect(datagram)
	}

	if a.dials.Load() != 1 || b.dials.Load() != 0 || b.Carrier() != "m3" {
		t.Errorf("%d and %d dials, through %q; want only the first sender's, through m3", a.dials.Load(), b.dials.Load(), b.Carrier())
	}
}

func TestOnlyThePortsDatagramsAreForwarded(t *testing.T) {
	a, b := pair(t)
	_, err := listenUDP(t).WriteToUDPAddrPort([]byte("stranger"), a.Addr())
	check(t, err)
	a.send("own")
	b.expect("own")
}

func TestEndsThatDialAtOnceKeepOneConnection(t *testing.T) {
	a, b := newEnd(t, true), newEnd(t, false)
	var dialling sync.WaitGroup
	dialling.Add(2)
	for _, ends := range [][2]*end{{a, b}, {b, a}} {
		ends[0].setDial(func() (Conn, error) {
			if ends[0].dials.Load() == 1 {
				dialling.Done()
				dialling.Wait()
			}
			return ends[1].answer()
		})
	}

	a.send("first")
	b.send("first")
	a.reach(b, "there")
	b.reach(a, "back")
	if a.dials.Load() != 1 || b.dials.Load() != 1 {
		t.Errorf("%d and %d dials, want one each", a.dials.Load(), b.dials.Load())
	}
}

func TestSilentConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	near, far, err := tcpPair()
	check(t, err)
	defer far.Close()
	a.Offer(Conn{near, "dead"})
	for a.Carrier() == "" { // a datagram that comes before the offer is taken would cause a dial
		runtime.Gosched()
	}

	a.reach(b, "again")
	if got := a.Carrier(); got != "m3" {
		t.Errorf("the carrier is %q, want m3", got)
	}
	if got := a.blamed.Load(); got != near {
		t.Errorf("blamed %v, want the silent connection", got)
	}
}

func TestFailedDialIsRepeatedForTheNextDatagram(t *testing.T) {
	a, b := pair(t)
	a.setDial(func() (Conn, error) {
		if a.dials.Load() == 1 {
			return Conn{}, errors.New("no carrier")
		}
		return b.answer()
	})
	a.reach(b, "at last")
}

func TestOtherEndHoldsOneConnection(t *testing.T) {
	a := newEnd(t, true)
	first, err := a.answer()
	check(t, err)
	defer first.Close()
	second, err := a.answer()
	check(t, err)
	defer second.Close()

	check(t, first.SetReadDeadline(time.Now().Add(patience)))
	if _, err := io.ReadAll(first); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the older connection stays open")
	}
	_, err = second.Write([]byte("\x00\x02hi"))
	check(t, err)
	a.expect("hi")
	if a.blamed.Load() != nil {
		t.Error("a connection that was replaced is blamed")
	}
}

func TestForwardersSendFromTheirOwnAddresses(t *testing.T) {
	a, b := pair(t)
	if one, other := a.Addr().Addr(), b.Addr().Addr(); one == other || !one.IsLoopback() {
		t.Errorf("the addresses are %s and %s, want two of the loopback link", one, other)
	}
}

// FuzzRead shows that no bytes from the other end make a session panic or outlast its connection.
func FuzzRead(f *testing.F) {
	f.Add([]byte("\x00\x02hi\x00\x01x\x00\x03abc"))
	f.Add([]byte("\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff"))
	f.Add(append([]byte("\xff\xff"), make([]byte, maxDatagram)...))
	f.Fuzz(func(t *testing.T, input []byte) {
		to, err := openSocket(uint16(listenUDP(t).LocalAddr().(*net.UDPAddr).Port))
		check(t, err)
		defer to.close()

		near, far := net.Pipe()
		go func() {
			_, _ = far.Write(input)
			far.Close()
		}()
		s := newSession(Conn{Conn: near}, true)
		s.window.send(3, time.Now())
		if err := s.read(to); !errors.Is(err, io.EOF) {
			t.Errorf("the session ended with %v", err)
		}
	})
}
