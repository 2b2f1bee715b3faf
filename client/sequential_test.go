package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
)

type switching struct{ net.Conn }

func (switching) CanSwitch() bool { return true }

// scripted returns a client whose connections arrive in a channel.
func scripted(wrap func(net.Conn) net.Conn) (*Client, chan net.Conn) {
	dialed := make(chan net.Conn, 8) // more than any test dials
	return NewRemote(func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		dialed <- far
		return wrap(near), nil
	}), dialed
}

// answer reads one request, answers it unless it begins HTTP/2, and returns its method.
func answer(t *testing.T, conn net.Conn) string {
	t.Helper()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		t.Fatal(err)
	}
	if r.Method == http.MethodPost {
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Type: application/proto\r\nContent-Length: 0\r\n\r\n")
	}
	return r.Method
}

func startCall(ctx context.Context, c *Client) chan error {
	done := make(chan error, 1)
	go func() {
		_, err := c.Get(ctx, &apiv1.GetRequest{Kind: "Pod"})
		done <- err
	}()
	return done
}

func TestCallsAndAStreamShareOneConnection(t *testing.T) {
	c, dialed := scripted(func(c net.Conn) net.Conn { return switching{c} })
	done := startCall(t.Context(), c)
	conn := <-dialed
	defer conn.Close()
	for i := range 2 {
		if method, err := answer(t, conn), <-done; method != http.MethodPost || err != nil {
			t.Fatalf("got %s, %v", method, err)
		}
		if i == 0 {
			done = startCall(t.Context(), c)
		}
	}

	go c.Watch(t.Context(), &apiv1.WatchRequest{})
	if method := answer(t, conn); method != "PRI" || len(dialed) > 0 {
		t.Errorf("the stream begins with %s, after %d more connections", method, len(dialed))
	}
}

func TestAPeerThatCannotSwitchGetsOnlyHTTP2(t *testing.T) {
	c, dialed := scripted(func(c net.Conn) net.Conn { return c })
	startCall(t.Context(), c)
	conn := <-dialed
	defer conn.Close()
	if method := answer(t, conn); method != "PRI" || len(dialed) > 0 {
		t.Errorf("the call begins with %s, after %d more connections", method, len(dialed))
	}
}

func TestAClientDialsAgainAfterItsConnectionHasEnded(t *testing.T) {
	c, dialed := scripted(func(c net.Conn) net.Conn { return switching{c} })
	ctx, cancel := context.WithCancel(t.Context())
	done := startCall(ctx, c)
	<-dialed
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Fatalf("a cancelled call ends with %v", err)
	}

	for range 2 {
		done = startCall(t.Context(), c)
		conn := <-dialed
		answer(t, conn)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		conn.Close()
		<-c.http.calls.(*sequential).idle.readable
	}
}
