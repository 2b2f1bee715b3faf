package sites

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/kinds/site/routing"
)

func closed(s Site, admitted ...string) Site {
	s.Maintenance = &routing.Maintenance{Admit: ranges(admitted...), RetryAfter: time.Minute}
	return s
}

// streaming is a pod that upgrades to an echo, or else sends events without an end.
func streaming(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "" {
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
		return
	}

	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n")
	_, _ = io.Copy(conn, buffered)
}

const upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\n"

// openStream returns a connection whose response has begun.
func openStream(t *testing.T, conn net.Conn, headers string) net.Conn {
	t.Helper()
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(evictionGrace / 2))

	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n", headers)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || answer.StatusCode > http.StatusOK {
		t.Fatalf("the stream begins with %v, %v", answer, err)
	}
	return conn
}

func (w *world) dial(at netip.AddrPort) net.Conn {
	w.t.Helper()
	conn, err := net.Dial("tcp", at.String())
	if err != nil {
		w.t.Fatal(err)
	}
	return conn
}

func wantEnd(t *testing.T, name string, conn net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s stays open", name)
	}
}

func TestMaintenanceEndsStreams(t *testing.T) {
	for name, route := range map[string]Route{"plain": to("/", "web"), "with options": with("/", routing.Options{MaxBody: 100})} {
		w, s := newWorld(t, nil), named("a", nil, route)
		w.pod("web", streaming)
		w.serve(s)
		socket, events := openStream(t, w.dial(w.http), upgrade), openStream(t, w.dial(w.http), "")

		w.server.Set([]Site{closed(s, "127.0.0.0/8")})
		fmt.Fprint(socket, "x")
		if _, err := socket.Read(make([]byte, 1)); err != nil {
			t.Errorf("%s: the WebSocket of an admitted visitor fails: %v", name, err)
		}

		w.server.Set([]Site{closed(s)})
		wantEnd(t, name+": the WebSocket", socket)
		wantEnd(t, name+": the stream of events", events)
	}
}

func TestMaintenanceEndsConnectionsThatArePassedThrough(t *testing.T) {
	pod := httptest.NewTLSServer(http.HandlerFunc(streaming))
	t.Cleanup(pod.Close)
	w, s := newWorld(t, nil), named("a", []string{"a"}, to("/", "web"))
	w.pods["web"], s.TLS.Passthrough = []netip.AddrPort{netip.MustParseAddrPort(pod.Listener.Addr().String())}, true
	w.serve(s)
	conn := openStream(t, tls.Client(w.dial(w.https), &tls.Config{ServerName: "a", InsecureSkipVerify: true}), upgrade)

	w.server.Set([]Site{closed(s)})
	wantEnd(t, "the connection", conn)
}

func TestMaintenanceEndsTheStreamsOfReplacedServers(t *testing.T) {
	first, s := newWorld(t, nil), named("a", nil, to("/", "web"))
	first.pod("web", streaming)
	first.serve(s)
	conn := openStream(t, first.dial(first.http), upgrade)

	last := first.server
	for range 2 {
		previous := last
		listening := make(chan struct{})
		last = newWorld(t, func(c *Config) {
			*c = previous.cfg
			c.Changed = sync.OnceFunc(func() { close(listening) })
		}).server
		last.Set([]Site{s})
		<-listening
	}

	last.Set([]Site{closed(s)})
	awaitAll(t.Context(), last.evictions())
	wantEnd(t, "the WebSocket", conn)
}

func TestAnOpenRequestGetsItsGrace(t *testing.T) {
	s := named("a", nil)
	for name, c := range map[string]struct {
		then  func(*visitors, *visitor)
		after time.Duration
		want  error
	}{
		"it hangs":            {func(*visitors, *visitor) {}, evictionGrace, errMaintenance},
		"it ends":             {(*visitors).leave, 0, nil},
		"it becomes a stream": {func(vs *visitors, v *visitor) { vs.stream(v, nil) }, 0, errMaintenance},
		"the site opens":      {func(vs *visitors, _ *visitor) { vs.set([]Site{s}) }, 0, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			var vs visitors
			ctx, cancel := context.WithCancelCause(t.Context())
			v := &visitor{site: s.Key, cancel: cancel}
			vs.enter(v, nil)
			vs.set([]Site{closed(s)})
			if vs.enter(&visitor{site: s.Key}, nil) == nil {
				t.Errorf("%s: a request that found the site open enters after its closing", name)
			}

			began, ends := time.Now(), vs.evictions()
			c.then(&vs, v)
			awaitAll(t.Context(), ends)
			if got := context.Cause(ctx); !errors.Is(got, c.want) || time.Since(began) != c.after {
				t.Errorf("%s: %v after %v, want %v after %v", name, got, time.Since(began), c.want, c.after)
			}
		})
	}
}
