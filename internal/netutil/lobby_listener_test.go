package netutil

import (
	"io"
	"net"
	"testing"
	"time"
)

// A listener holds as many connections as it has places, and closes the others.
func TestListenerHoldsSoMany(t *testing.T) {
	raw, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	l := NewLobby(3)
	bounded := l.Listen(raw)
	var ours, theirs []net.Conn
	for range 5 {
		c, err := net.Dial("tcp", raw.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		other, err := bounded.Accept()
		if err != nil {
			t.Fatal(err)
		}
		ours, theirs = append(ours, c), append(theirs, other)
	}
	for _, c := range ours[:2] {
		if err := c.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("one of the oldest connections is open: %v", err)
		}
	}
	if l.Len() != 3 {
		t.Errorf("%d connections are held, want 3", l.Len())
	}
	for _, c := range theirs {
		c.Close()
	}
	if l.Len() != 0 {
		t.Errorf("%d connections are held after all were closed", l.Len())
	}
}
