package sites

import (
	"bufio"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"
)

// frugalExchange serves a site with the default retries and timeout, and returns a function that sends one request through it.
// Neither the visitor nor the pod allocates.
func frugalExchange(t testing.TB, status string) (exchange func()) {
	pod, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pod.Close() })
	go func() {
		conn, err := pod.Accept()
		if err != nil {
			return
		}
		defer conn.Close()

		response := []byte("HTTP/1.1 " + status + "\r\nContent-Type: text/plain\r\nContent-Length: 2\r\n\r\nok")
		for in := bufio.NewReader(conn); skipHeader(in) == nil; {
			_, _ = conn.Write(response) // the next read fails too
		}
	}()

	w := newWorld(t, nil)
	w.pods["web"] = []netip.AddrPort{pod.Addr().(*net.TCPAddr).AddrPort()}
	route := to("/", "web")
	route.Retries, route.Timeout = 2, 30*time.Second
	w.serve(named("a", nil, route))

	visitor, err := net.Dial("tcp", w.http.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { visitor.Close() })

	in, request, body := bufio.NewReader(visitor), []byte("GET /shop/cart HTTP/1.1\r\nHost: a\r\n\r\n"), make([]byte, 2)
	return func() {
		_, _ = visitor.Write(request) // the read fails too
		_ = skipHeader(in)
		if _, err := io.ReadFull(in, body); err != nil || string(body) != "ok" {
			t.Fatalf("got %q and %v, want the pod's answer", body, err)
		}
	}
}

func skipHeader(in *bufio.Reader) error {
	for {
		if line, err := in.ReadSlice('\n'); err != nil || string(line) == "\r\n" {
			return err
		}
	}
}

// The count includes those of net/http's server and parser.
func TestARequestAllocatesLittle(t *testing.T) {
	const most = 73
	if got := testing.AllocsPerRun(2000, frugalExchange(t, "200 OK")); got > most {
		t.Errorf("a request takes %.0f allocations, want at most %d", got, most)
	}
}

// BenchmarkRequest passes requests from the port to a pod on the loopback address. The time includes the visitor's and the pod's.
func BenchmarkRequest(b *testing.B) {
	for name, status := range map[string]string{"200": "200 OK", "404": "404 Not Found"} {
		b.Run(name, func(b *testing.B) {
			exchange := frugalExchange(b, status)
			b.ReportAllocs()
			for b.Loop() {
				exchange()
			}
		})
	}
}
