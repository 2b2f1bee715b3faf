package forward

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// exchangeOn plays one successful request between a client and a backend's connection.
func exchangeOn(client *raw, accept func() *raw, request, response string) *raw {
	client.t.Helper()
	client.send(request)
	pod := accept()
	pod.request()
	pod.send(response)
	if got, body := client.response(); got.StatusCode != http.StatusOK || body != "ok" {
		client.t.Fatalf("the client got %s: %s", got.Status, body)
	}
	return pod
}

// age makes the idle connections to a backend older. It first waits until there is one.
func (p *proxy) age(to Backend, by time.Duration) {
	pool := p.client.pools.get(to)
	for aged := false; !aged; {
		pool.mu.Lock()
		for _, c := range pool.idle {
			c.idleSince, aged = time.Now().Add(-by), true
		}
		pool.mu.Unlock()
	}
}

// A backend may close an idle connection while a request is on its way. So a POST never gets one that was idle for long, and a GET is
// sent again.
func TestBackendClosesIdleConnection(t *testing.T) {
	backend := newScript(t)
	p := newProxy(t, backendAt(backend), 0)
	client := p.dial(t)
	exchangeOn(client, backend.accept, get, ok)

	p.age(backendAt(backend), freshTime)
	second := exchangeOn(client, backend.accept, post, ok)

	p.age(backendAt(backend), -time.Hour)
	exchangeOn(client, func() *raw { return second }, post, ok)

	for range distrustAfter {
		p.age(backendAt(backend), -time.Hour)
		second = exchangeOn(client, func() *raw {
			second.request()
			second.Close()
			return backend.accept()
		}, get, ok)
	}

	// The backend closes fresh connections, so those are no longer safe either.
	p.age(backendAt(backend), -time.Hour)
	exchangeOn(client, backend.accept, post, ok)
}

func TestPostIsNeverSentTwice(t *testing.T) {
	backend := newScript(t)
	p := newProxy(t, backendAt(backend), 0)
	client := p.dial(t)
	pod := exchangeOn(client, backend.accept, get, ok)

	p.age(backendAt(backend), -time.Hour)
	client.send(post)
	pod.request()
	pod.Close()
	if got, _ := client.response(); got.StatusCode != http.StatusBadGateway {
		t.Errorf("the client got %s", got.Status)
	}
}

func TestNoClientGetsBytesThatFollowedAnotherResponse(t *testing.T) {
	const forged = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged"
	backend := newScript(t)
	p := newProxy(t, backendAt(backend), 0)
	client := p.dial(t)
	exchangeOn(client, backend.accept, get, ok+forged)
	pod := exchangeOn(client, backend.accept, get, ok)
	p.age(backendAt(backend), 0)
	pod.send(forged)
	exchangeOn(client, backend.accept, get, ok)
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	backend := newScript(t)
	p := newProxy(t, backendAt(backend), 0)
	pod := exchangeOn(p.dial(t), backend.accept, get, ok)
	p.age(backendAt(backend), idleTime)
	p.client.pools.sweep(time.Now())
	if _, err := pod.in.ReadByte(); err != io.EOF {
		t.Errorf("the backend's connection: %v", err)
	}
}

// Each end gets the other's bytes as they come, also before the request is complete.
func TestBothDirectionsStream(t *testing.T) {
	pod := serve(t, func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_ = control.EnableFullDuplex()
		for b := make([]byte, 1); control.Flush() == nil; {
			if _, err := io.ReadFull(r.Body, b); err != nil || b[0] == '.' {
				return
			}
			_, _ = w.Write(b)
		}
	})
	for _, c := range []struct{ from, to bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		to := backendAt(pod.Listener)
		to.HTTP2 = c.to
		body, send := io.Pipe()
		response, err := visitor(t, c.from).Post(newProxy(t, to, 0).URL, "text/plain", body)
		if err != nil {
			t.Fatal(err)
		}

		for _, letter := range []string{"a", "b"} {
			fmt.Fprint(send, letter)
			if got, err := io.ReadAll(io.LimitReader(response.Body, 1)); string(got) != letter {
				t.Errorf("%+v: sent %s, got %q, %v", c, letter, got, err)
			}
		}

		// The backend ends its response although the client has not ended its request.
		fmt.Fprint(send, ".")
		if !c.to {
			send.Close() // net/http's server for HTTP/1 would wait for the rest
		}
		if rest, err := io.ReadAll(response.Body); len(rest) > 0 || err != nil {
			t.Errorf("%+v: the end is %q, %v", c, rest, err)
		}
		send.Close()
	}
}

func TestRestOfARefusedBodyIsNoRequest(t *testing.T) {
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)
	client.send("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9000000\r\n\r\nbegun")
	pod := backend.accept()
	pod.request()
	pod.send("HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno")
	if got, body := client.response(); got.StatusCode != http.StatusRequestEntityTooLarge || body != "no" || !got.Close {
		t.Errorf("the client got %s: %s; the connection closes: %v", got.Status, body, got.Close)
	}

	client.send(get)
	if rest, _ := io.ReadAll(client.in); len(rest) > 0 {
		t.Errorf("then it got %q", rest)
	}
}

func TestBackendDecidesAboutContinue(t *testing.T) {
	const head = "PUT / HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n"
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)
	client.send(head)
	pod := backend.accept()
	r := pod.request()
	pod.send("HTTP/1.1 100 Continue\r\n\r\n")
	if got, _ := client.response(); got.StatusCode != http.StatusContinue {
		t.Fatalf("the client got %s", got.Status)
	}

	client.send("body")
	if body, err := io.ReadAll(r.Body); string(body) != "body" {
		t.Errorf("the backend got %q, %v", body, err)
	}
	pod.send(ok)
	if got, _ := client.response(); got.StatusCode != http.StatusOK || got.Close {
		t.Errorf("the client got %s; the connection closes: %v", got.Status, got.Close)
	}
}

func TestBrokenResponsesDoNotLookWhole(t *testing.T) {
	for _, sent := range []string{
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n",
		"HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\nhalf",
		"HTTP/1.1 099 Odd\r\n\r\n",
		"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: unasked\r\n\r\n",
		"HTTP/1.1 200 OK\r\nLong: " + strings.Repeat("x", 2*maxHeader) + "\r\n\r\n",
	} {
		backend := newScript(t)
		client := newProxy(t, backendAt(backend), 0).dial(t)
		client.send(get)
		pod := backend.accept()
		pod.request()
		_, _ = io.WriteString(pod, sent) // the proxy may hang up first
		pod.Close()

		got, err := http.ReadResponse(client.in, nil)
		if err == nil {
			_, err = io.ReadAll(got.Body)
		}
		if err == nil && got.StatusCode != http.StatusBadGateway {
			t.Errorf("for %.60q, the client got a whole response with %s", sent, got.Status)
		}
	}
}

func TestClientThatLeavesEndsTheRequest(t *testing.T) {
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)
	client.send(get)
	pod := backend.accept()
	pod.request()
	client.Close()
	if _, err := pod.in.ReadByte(); err != io.EOF {
		t.Errorf("the backend's connection: %v", err)
	}
}

func TestSilentClientIsToBlame(t *testing.T) {
	pod := serve(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
	client := newProxy(t, backendAt(pod.Listener), 300*time.Millisecond).dial(t)
	client.send("PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhalf")
	if got, body := client.response(); got.StatusCode != http.StatusRequestTimeout || !got.Close {
		t.Errorf("the client got %s: %s", got.Status, body)
	}
}

func TestTimeoutRunsFromTheLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		body, send := io.Pipe()
		d, aborted := &watchdog{timeout: time.Minute}, make(chan time.Time, 1)
		u := newUpload(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/", body), d)
		d.start(func() { aborted <- time.Now() })
		go func() { _, _ = io.Copy(io.Discard, u) }()

		for range 100 {
			<-time.After(59 * time.Second)
			fmt.Fprint(send, "more")
		}
		send.Close()

		sent := time.Now()
		if after := (<-aborted).Sub(sent); after != time.Minute {
			t.Errorf("the exchange was aborted %s after its last byte", after)
		}
	})
}

func TestTLSToTheBackend(t *testing.T) {
	pod := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) }))
	pod.EnableHTTP2 = true
	pod.StartTLS()
	defer pod.Close()
	roots := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pod.Certificate().Raw}))

	for _, c := range []struct {
		tls   TLS
		http2 bool
		want  string
	}{
		{TLS{On: true}, false, "HTTP/1.1"},
		{TLS{On: true, ServerName: "example.com", Roots: roots}, true, "HTTP/2.0"},
		{TLS{On: true, ServerName: "other.test", Roots: roots}, false, ErrHandshake.Error()},
		{TLS{On: true, ServerName: "example.com", Roots: "none"}, true, ErrHandshake.Error()},
	} {
		to := backendAt(pod.Listener)
		to.TLS, to.HTTP2 = c.tls, c.http2
		client := newProxy(t, to, 0).dial(t)
		client.send(get)
		if _, got := client.response(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %s", c.tls.ServerName, got, c.want)
		}
	}
}

func TestNoClientGetsBytesThatTLSHasReadAhead(t *testing.T) {
	identity := httptest.NewTLSServer(nil)
	defer identity.Close()
	backend := newScript(t)
	to := backendAt(backend)
	to.TLS.On = true
	client := newProxy(t, to, 0).dial(t)

	for range 2 {
		client.send(get)
		wire := &corked{Conn: backend.accept().Conn}
		pod := newRaw(t, tls.Server(wire, identity.TLS))
		pod.request()

		wire.held = new(bytes.Buffer)
		pod.send(ok)
		pod.send("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged")
		_, _ = wire.held.WriteTo(wire.Conn) // or the client gets nothing
		if _, body := client.response(); body != "ok" {
			t.Fatalf("the client got %q", body)
		}
	}
}

// corked is a connection that can hold its writes back.
type corked struct {
	net.Conn
	held *bytes.Buffer
}

func (c *corked) Write(p []byte) (int, error) {
	if c.held != nil {
		return c.held.Write(p)
	}
	return c.Conn.Write(p)
}

func TestRequestWithoutAHostGetsOne(t *testing.T) {
	backend := newScript(t)
	newProxy(t, backendAt(backend), 0).dial(t).send("GET / HTTP/1.0\r\n\r\n")
	if r := backend.accept().request(); r.Host != backend.Addr().String() {
		t.Errorf("the backend got the host %q", r.Host)
	}
}
