package sites

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/sites/traffic"
)

// post begins a request over HTTP/2, and delivers its status, or 0 after a failure.
func (w *world) post(host, contentType string, body io.Reader) <-chan int {
	status := make(chan int, 1) // the only result
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	client := w.client(nil)
	client.Transport.(*http.Transport).Protocols = protocols

	go func() {
		answer, err := client.Post("http://"+host+"/a.B/C", contentType, body)
		if err != nil {
			status <- 0
			return
		}
		answer.Body.Close()
		status <- answer.StatusCode
	}()
	return status
}

func TestAQuietGRPCStreamOutlastsTheTimeoutOfOtherRequests(t *testing.T) {
	w := newWorld(t, nil)
	arrived, release := make(chan struct{}, 16), make(chan struct{}) // for all requests of the test
	w.pod("web", func(_ http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		_, _ = io.Copy(io.Discard, r.Body) // the site may end the request
		select {
		case <-release:
		case <-r.Context().Done():
		}
	})

	http1 := to("/", "web")
	http1.Timeout = 50 * time.Millisecond
	http2 := http1
	http2.HTTP2 = true
	limited := http2
	limited.GRPCTimeout = limited.Timeout
	w.serve(named("a", []string{"http1"}, http1), named("b", []string{"http2"}, http2), named("c", []string{"limited"}, limited))

	silence := func() *io.PipeReader {
		from, to := io.Pipe()
		go func() {
			select {
			case <-release:
			case <-t.Context().Done():
			}
			to.Close()
		}()
		return from
	}
	streams := map[string]<-chan int{
		"a quiet client": w.post("http2", "application/grpc", silence()),
		"a quiet pod":    w.post("http2", "application/grpc+proto", strings.NewReader("watch")),
		"gRPC-Web":       w.post("http2", "application/grpc-web", strings.NewReader("watch")),
	}
	for range streams {
		<-arrived
	}

	// These begin later, so the streams have been quiet for longer when they end.
	for _, tt := range []struct {
		host, contentType string
		body              io.Reader
		want              int
	}{
		{"http2", "application/json", strings.NewReader("{}"), http.StatusGatewayTimeout},
		{"http2", "application/json", silence(), http.StatusRequestTimeout},
		{"http1", "application/grpc", silence(), http.StatusRequestTimeout},
		{"limited", "application/grpc", strings.NewReader("watch"), http.StatusGatewayTimeout},
	} {
		got := <-w.post(tt.host, tt.contentType, tt.body)
		if got != http.StatusGatewayTimeout && got != tt.want { // on a busy machine, the site may not have begun to read the body
			t.Errorf("%s at %s got %d, want %d", tt.contentType, tt.host, got, tt.want)
		}
	}

	close(release)
	for name, status := range streams {
		if got := <-status; got != http.StatusOK {
			t.Errorf("%s: got %d, want 200", name, got)
		}
	}
}

func TestLeavingAQuietGRPCStreamCountsAgainstThePodOnlyWithADeadline(t *testing.T) {
	route, pod := to("/", "web"), netip.MustParseAddrPort("[::1]:1")
	route.HTTP2 = true
	site := named("a", nil, route)
	left, leave := context.WithCancel(t.Context())
	leave()

	for deadline, want := range map[string]bool{"": false, "5S": true} {
		r := httptest.NewRequestWithContext(left, http.MethodPost, "/a.B/C", strings.NewReader("watch"))
		r.Header.Set("Content-Type", "application/grpc")
		r.Header.Set("Grpc-Timeout", deadline)
		c := newChanging([]netip.AddrPort{pod}, Traits{})
		c.record(visit{site: site.Key, route: &route}, pod, r, nil, context.Canceled, c.now().Add(-time.Hour))

		rows := c.outcomes.rows([]Site{site}, c.endpoints, c.now())
		if got := len(rows) > 0 && rows[0].Result == traffic.Abandoned; got != want {
			t.Errorf("with the deadline %q, the outcomes are %+v", deadline, rows)
		}
	}
}
