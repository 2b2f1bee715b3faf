package netutil

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// joined returns the far ends of two joined connections, and the result of Join.
func joined(t *testing.T, cfg SpliceConfig) (client, server *net.TCPConn, ended <-chan error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	pair := func() (*net.TCPConn, net.Conn) {
		far, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		near, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			far.Close()
			near.Close()
		})
		return far.(*net.TCPConn), near
	}
	client, a := pair()
	server, b := pair()

	result := make(chan error, 1)
	go func() { result <- Splice(a, b, cfg) }()
	return client, server, result
}

// pass sends a text, ends that direction, and checks that it arrives.
func pass(t *testing.T, text string, from, to *net.TCPConn) {
	t.Helper()
	_, _ = io.WriteString(from, text)
	_ = from.CloseWrite()
	if got, err := io.ReadAll(to); string(got) != text || err != nil {
		t.Errorf("sent %q, got %q, %v", text, got, err)
	}
}

func TestAnAnswerFollowsTheEndOfItsRequest(t *testing.T) {
	for _, cfg := range []SpliceConfig{{}, {Buffered: true, AfterError: time.Nanosecond}} {
		client, server, ended := joined(t, cfg)
		pass(t, "request", client, server)
		pass(t, "answer", server, client)
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

func TestOneEndCanEndBoth(t *testing.T) {
	var read atomic.Bool
	client, server, ended := joined(t, SpliceConfig{EndTogether: true, OnRead: func() { read.Store(true) }})
	pass(t, "request", client, server)
	<-ended
	if !read.Load() {
		t.Error("no read was reported")
	}
}

func TestAResetEndsASilentOtherSide(t *testing.T) {
	client, _, ended := joined(t, SpliceConfig{AfterError: time.Millisecond})
	_ = client.SetLinger(0)
	client.Close()
	if err := <-ended; err == nil {
		t.Error("the reset was not reported")
	}
}
