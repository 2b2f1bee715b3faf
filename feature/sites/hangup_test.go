package sites

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"starling.dev/starling/internal/netutil"
)

func TestTheOrderOfAVisitorWhoHasLeftTheHoldReachesNoPod(t *testing.T) {
	for _, tt := range []struct {
		name   string
		secure bool
		size   int
	}{
		{"a form", false, 10},
		{"a form with TLS", true, 10},
		{"a body that exceeds the server's receive buffer", false, 300 << 10},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, ended := newChanging(nowhere, Traits{}), make(chan struct{}, 1) // the only request
			c.set(nil, restarting)
			front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				limit(netutil.NewLobby(1), c).ServeHTTP(w, r)
				ended <- struct{}{}
			}))
			c.table.Load().passesThrough = true // so that the connection has all its wrappers
			front.Listener = recordingListener{netutil.NewLobby(1).Listen(translatedListener{front.Listener}), &c.table}
			front.Config.ConnContext = withBacklog(netutil.NewLobby(1))
			visitor := startAndDial(t, front, tt.secure)

			fmt.Fprintf(visitor, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", tt.size, strings.Repeat("x", tt.size))
			awaitHeld(c, ended)
			visitor.Close()

			var orders atomic.Int64
			pod := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if _, err := io.Copy(io.Discard, r.Body); err == nil && r.Method == http.MethodPost {
					orders.Add(1)
				}
			}))
			c.set([]netip.AddrPort{pod.Listener.Addr().(*net.TCPAddr).AddrPort()}, Traits{})
			<-ended
			<-c.request(http.MethodGet) // the pod accepts connections in order
			pod.Close()
			if orders.Load() != 0 || c.failed.Load() != 0 {
				t.Errorf("the pod got %d orders, and %d requests count as failed; want none", orders.Load(), c.failed.Load())
			}
		})
	}
}

func startAndDial(t *testing.T, s *httptest.Server, secure bool) net.Conn {
	t.Helper()
	if secure {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)

	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if secure {
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	return conn
}
