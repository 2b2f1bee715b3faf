package forward

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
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
