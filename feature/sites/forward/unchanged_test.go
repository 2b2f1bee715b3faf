package forward

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// message is a request or a response, as one end sends or receives it.
type message struct {
	method, target  string
	status          int
	header, trailer http.Header
	body            []byte
	chunked         bool
}

func drawHeader(t *rapid.T, label string, names ...string) http.Header {
	value := rapid.StringMatching(`([!-~é]([ -~]{0,20}[!-~])?)?`)
	return rapid.MapOf(rapid.SampledFrom(names), rapid.SliceOfN(value, 1, 3)).Draw(t, label)
}

func drawMessage(t *rapid.T, names ...string) message {
	size := rapid.SampledFrom([]int{0, 1, 4000, 4096, 70_000}).Draw(t, "size")
	m := message{header: drawHeader(t, "header", names...), chunked: rapid.Bool().Draw(t, "chunked")}
	m.body = bytes.Repeat(rapid.SliceOfN(rapid.Byte(), 7, 7).Draw(t, "pattern"), size/7+1)[:size]
	if m.chunked && size > 0 {
		m.trailer = drawHeader(t, "trailer", "Checksum", "Grpc-Status")
	}
	return m
}

func drawRequest(t *rapid.T) message {
	m := drawMessage(t, "Accept", "Accept-Encoding", "Authorization", "Range", "X-Thing", "X_under")
	m.method = rapid.SampledFrom([]string{"POST", "PUT", "PATCH", "PROPFIND", "GET", "DELETE"}).Draw(t, "method")
	m.target = rapid.StringMatching(`/([a-zé/;:@|{}"^\[\]+=&.]|%2F|%2f|%41|%20|%25){0,12}(\?[a-z=&;%?/+|{}#]{0,12})?`).Draw(t, "target")
	return m
}

func (m message) newRequest(server string) *http.Request {
	r := &http.Request{
		Method: m.method, Host: "shop.test", Header: m.header.Clone(), Trailer: m.trailer, ContentLength: int64(len(m.body)),
		URL: &url.URL{Scheme: "http", Host: server, Opaque: m.target},
	}
	if strings.HasPrefix(m.target, "//") {
		r.URL.Opaque = "//shop.test" + m.target
	}
	r.Header["User-Agent"] = nil
	if len(m.body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(m.body))
	}
	if len(m.body) > 0 && m.chunked {
		r.ContentLength = -1
	}
	return r
}

func (m message) write(w http.ResponseWriter) {
	maps.Copy(w.Header(), m.header)
	w.Header()["Content-Type"] = m.header["Content-Type"]
	w.WriteHeader(m.status)
	if m.chunked {
		w.(http.Flusher).Flush()
	}
	_, _ = w.Write(m.body)
	for name, values := range m.trailer {
		w.Header()[http.TrailerPrefix+name] = values
	}
}

func (m message) check(t *rapid.T, what string, got message) {
	for _, framing := range []string{"Content-Length", "Date"} {
		got.header.Del(framing)
	}
	same := func(a, b http.Header) bool { return maps.EqualFunc(a, b, slices.Equal) }
	if got.method != m.method || got.target != m.target || got.status != m.status {
		t.Fatalf("%s: sent %s %q %d, got %s %q %d", what, m.method, m.target, m.status, got.method, got.target, got.status)
	}
	if !same(got.header, m.header) || !same(got.trailer, m.trailer) {
		t.Fatalf("%s: sent the headers %q and %q, got %q and %q", what, m.header, m.trailer, got.header, got.trailer)
	}
	if !bytes.Equal(got.body, m.body) {
		t.Fatalf("%s: sent %d bytes, got %d other ones", what, len(m.body), len(got.body))
	}
}

// Target, headers, body and trailers arrive as they were sent, in both directions and between all versions of HTTP.
func TestMessagesArriveAsSent(t *testing.T) {
	responses, received := make(chan message, 1), make(chan message, 1)
	pod := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- message{method: r.Method, target: r.RequestURI, header: r.Header.Clone(), trailer: r.Trailer, body: body}
		(<-responses).write(w)
	})
	two := backendAt(pod.Listener)
	two.HTTP2 = true
	proxies := []*proxy{newProxy(t, backendAt(pod.Listener), 0), newProxy(t, two, 0)}
	clients := []*http.Client{visitor(t, false), visitor(t, true)}

	rapid.Check(t, func(t *rapid.T) {
		request, response := drawRequest(t), drawMessage(t, "Content-Type", "Content-Encoding", "Set-Cookie", "Etag", "X-Thing")
		response.status = rapid.SampledFrom([]int{200, 206, 404, 500, 599}).Draw(t, "status")
		p, from := proxies[rapid.IntRange(0, 1).Draw(t, "to HTTP/2")], rapid.IntRange(0, 1).Draw(t, "from HTTP/2")
		if from == 0 { // for a path that begins with two slashes, this client would send a whole URL
			request.target = "/" + strings.TrimLeft(request.target, "/")
		}

		got, err := make(chan *http.Response, 1), make(chan error, 1)
		go func() {
			r, failed := clients[from].Do(request.newRequest(p.Listener.Addr().String()))
			got <- r
			err <- failed
		}()

		var arrived message
		select {
		case arrived = <-received:
		case r := <-got:
			t.Fatalf("the request did not arrive: %v, %v", r, <-err)
		}
		responses <- response

		r := <-got
		if r == nil {
			t.Fatal(<-err)
		}
		body, readErr := io.ReadAll(r.Body)
		if readErr != nil {
			t.Fatal(readErr)
		}
		request.check(t, "request", arrived)
		response.check(t, "response", message{status: r.StatusCode, header: r.Header, trailer: r.Trailer, body: body})
	})
}

func TestOnlyHeadersOfTheConnectionAreRemoved(t *testing.T) {
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)
	client.send("GET http://a//b?c;d HTTP/1.1\r\nHost: a\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\n" +
		"HTTP2-Settings: x\r\nTE: gzip, trailers\r\nKeep-Alive: 5\r\nKept: yes\r\n\r\n")

	pod := backend.accept()
	r := pod.request()
	if want := (http.Header{"Te": {"trailers"}, "Kept": {"yes"}}); r.RequestURI != "//b?c;d" || !maps.EqualFunc(r.Header, want, slices.Equal) {
		t.Errorf("the backend got %s with %v", r.RequestURI, r.Header)
	}

	pod.send("HTTP/1.1 103 Early Hints\r\nLink: <a.css>\r\n\r\nHTTP/1.1 204 No Content\r\nConnection: Secret\r\nSecret: x\r\n\r\n")
	if hint, _ := client.response(); hint.StatusCode != http.StatusEarlyHints || hint.Header.Get("Link") != "<a.css>" {
		t.Errorf("the client first got %s with %v", hint.Status, hint.Header)
	}
	if response, _ := client.response(); len(response.Header) != 1 || response.Header.Get("Date") == "" {
		t.Errorf("the client got %v", response.Header)
	}
}

// No request that passes Normalize is read as another one by the backend, or as two.
func FuzzRequestLine(f *testing.F) {
	f.Add("GET", "a", "/a b?c d")
	f.Add("GET / HTTP/1.1\r\n", "a\r\nB: c", "/#")
	f.Add("OPTIONS", "", "*")
	f.Fuzz(func(t *testing.T, method, host, target string) {
		u, err := url.ParseRequestURI(target) // as both servers do
		if err != nil {
			return
		}
		r := &http.Request{Method: method, Host: host, RequestURI: target, URL: u, Header: http.Header{}}
		if Normalize(r) != nil {
			return
		}

		var wire bytes.Buffer
		out := bufio.NewWriter(&wire)
		writeHead(out, r, false)
		_ = out.Flush()

		in := bufio.NewReader(&wire)
		got, err := http.ReadRequest(in)
		if err != nil || got.Method != method || got.Host != host || in.Buffered() > 0 || got.URL.Path != cmp.Or(u.Path, "/") {
			t.Errorf("%q %q %q is read as %+v, %v", method, host, target, got, err)
		}
	})
}
