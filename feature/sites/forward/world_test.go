package forward

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func both() *http.Protocols {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	return protocols
}

// serve starts a server for both versions of HTTP, without TLS.
func serve(t testing.TB, h http.HandlerFunc) *httptest.Server {
	s := httptest.NewUnstartedServer(h)
	s.Config.Protocols = both()
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func backendAt(l net.Listener) Backend { return Backend{Address: l.Addr().(*net.TCPAddr).AddrPort()} }

// proxy forwards to one backend.
type proxy struct {
	*httptest.Server
	client Client
}

func newProxy(t testing.TB, to Backend, timeout time.Duration) *proxy {
	p := new(proxy)
	p.Server = serve(t, func(w http.ResponseWriter, r *http.Request) {
		if err := Normalize(r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		response, err := p.client.Send(w, r, to, timeout)
		switch {
		case errors.Is(err, ErrClient):
			SkipBody(w, r)
			http.Error(w, err.Error(), http.StatusRequestTimeout)
		case err != nil:
			SkipBody(w, r)
			http.Error(w, err.Error(), http.StatusBadGateway)
		case response.Relay() != nil:
			panic(http.ErrAbortHandler)
		}
	})
	return p
}

// visitor returns a client for one version of HTTP that adds no headers of its own but User-Agent.
func visitor(t testing.TB, http2 bool) *http.Client {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(!http2)
	protocols.SetUnencryptedHTTP2(http2)
	transport := &http.Transport{Protocols: protocols, DisableCompression: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// raw is a connection on which a test writes HTTP/1.1 itself.
type raw struct {
	net.Conn
	in *bufio.Reader
	t  testing.TB
}

func newRaw(t testing.TB, c net.Conn) *raw {
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return &raw{c, bufio.NewReader(c), t}
}

func (p *proxy) dial(t testing.TB) *raw {
	c, err := net.Dial("tcp", p.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return newRaw(t, c)
}

func (c *raw) send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatal(err)
	}
}

func (c *raw) response() (*http.Response, string) {
	c.t.Helper()
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return response, string(body)
}

func (c *raw) request() *http.Request {
	c.t.Helper()
	r, err := http.ReadRequest(c.in)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

// script is a backend whose part the test plays.
type script struct {
	net.Listener
	t testing.TB
}

func newScript(t testing.TB) script {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	_ = l.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute))
	return script{l, t}
}

func (s script) accept() *raw {
	s.t.Helper()
	c, err := s.Accept()
	if err != nil {
		s.t.Fatal(err)
	}
	return newRaw(s.t, c)
}

const (
	get  = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	post = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n"
	ok   = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
)
