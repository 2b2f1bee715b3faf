package forward

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

func TestARequestDialsAWaryBackendAfterASilence(t *testing.T) {
	for _, tt := range []struct {
		wary    bool
		silence time.Duration
		dials   bool
	}{
		{true, freshTime, true},
		{true, freshTime - 1, false},
		{false, time.Second, false},
	} {
		var ts transports
		b, now := Backend{HTTP2: true, Wary: tt.wary}, time.Now()
		first := ts.take(b, now.Add(-time.Hour))
		ts.hear(first, now)
		if dials := ts.take(b, now.Add(tt.silence)) != first; dials != tt.dials {
			t.Errorf("%+v: the request dials: %t", tt, dials)
		}
	}
}

// The caller repeats such a request elsewhere, so the backend must never see it.
func TestARequestThatIsCanceledBeforeSendingIsUnsent(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		var arrived atomic.Int64
		backend := serve(t, func(http.ResponseWriter, *http.Request) { arrived.Add(1) })
		to := backendAt(backend.Listener)
		to.HTTP2 = http2

		var client Client
		for range 100 {
			ctx, cancel := context.WithCancel(t.Context())
			body := strings.NewReader("body")
			r := httptest.NewRequestWithContext(BeforeSending(ctx, cancel), http.MethodPost, "/", body)
			_, err := client.Send(httptest.NewRecorder(), r, to, 0)
			if err == nil || body.Len() == 0 {
				t.Fatalf("HTTP/2: %t; got %v with %d unread bytes, want an error and the whole body", http2, err, body.Len())
			}
		}

		backend.Close()
		if n := arrived.Load(); n > 0 {
			t.Errorf("HTTP/2: %t; %d requests have arrived, want none", http2, n)
		}
	}
}

// resetsStreams returns a backend of HTTP/2 that answers each request with an error, and counts them. It accepts only some
// connections.
func resetsStreams(t *testing.T, code http2.ErrCode, arrived *atomic.Int64, connections int) Backend {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	reset := func(c net.Conn) {
		defer c.Close()
		_, _ = io.CopyN(io.Discard, c, int64(len(http2.ClientPreface))) // after an error, reading a frame fails too
		framer := http2.NewFramer(c, c)
		for err := framer.WriteSettings(); err == nil; {
			var frame http2.Frame
			frame, err = framer.ReadFrame()
			if headers, ok := frame.(*http2.HeadersFrame); ok {
				arrived.Add(1)
				err = framer.WriteRSTStream(headers.StreamID, code)
			}
		}
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			connections--
			if connections == 0 {
				l.Close()
			}
			go reset(c)
		}
	}()

	to := backendAt(l)
	to.HTTP2 = true
	return to
}

func TestResetsLeadToFewResendsAndNoneOfAnUnsafeRequest(t *testing.T) {
	for _, tt := range []struct {
		method      string
		code        http2.ErrCode
		connections int
		want        int64
	}{
		{http.MethodPost, http2.ErrCodeProtocol, 20, 1},
		{http.MethodPost, http2.ErrCodeProtocol, 1, 1},
		{http.MethodGet, http2.ErrCodeProtocol, 20, 1},
		{http.MethodGet, http2.ErrCodeRefusedStream, 20, maxWrites},
	} {
		var arrived atomic.Int64
		var client Client
		r := httptest.NewRequestWithContext(t.Context(), tt.method, "/", nil)
		_, err := client.Send(httptest.NewRecorder(), r, resetsStreams(t, tt.code, &arrived, tt.connections), 0)
		if err == nil || Unsent(err) || arrived.Load() != tt.want {
			t.Errorf("%+v: got %v after %d requests, and want an error that counts as sent", tt, err, arrived.Load())
		}
	}
}
