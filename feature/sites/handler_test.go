package sites

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
)

func TestNoPathLeavesItsRoute(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", says("web"))
	w.serve(named("a", nil, to("/public", "web"), to("/public/admin", "login")))
	for path, want := range map[string]int{
		"/../x": 400, "/%2e%2e/x": 400, "/..%2fx": 400, "/..%5cx": 400, "/..;/x": 400, "/a%2fb/../../x": 400, "//admin": 400, "/./admin": 400,
		"/a..b/...": 200, "/http://a/": 200, "/a%2fb?../": 200,
	} {
		if answer, _ := w.ask(http.MethodGet, "http://a/public"+path, nil); answer.StatusCode != want {
			t.Errorf("%s: %s, want %d", path, answer.Status, want)
		}
	}
}

// Failures stop an upgrade, so they must not include a client's own faults.
func TestInvalidRequestsAreNoFailures(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusNotImplemented)
	})
	w.serve(named("a", nil, to("/", "web"), to("/gone", "gone")))
	for request, want := range map[[2]string]int64{
		{"GET /", "Connection: upgrade\r\nUpgrade: é"}:     0,
		{"POST /", "Transfer-Encoding: chunked\r\n\r\nzz"}: 0,
		{"BREW /", "Accept: */*"}:                          0,
		{"POST /gone", "Content-Length: 1\r\n\r\nx"}:       1,
	} {
		conn, err := net.Dial("tcp", w.http.String())
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: a\r\n%s\r\n\r\n", request[0], request[1])
		line, _ := bufio.NewReader(conn).ReadString('\n')
		conn.Close()
		if got := w.server.handler.failed.Swap(0); got != want {
			t.Errorf("%q gets %q, and counts as %d failures", request, line, got)
		}
	}
}

func TestInvalidResponseIsNotCalledARefusal(t *testing.T) {
	w := newWorld(t, nil)
	w.pod("web", sends("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"))
	w.serve(named("a", nil, to("/", "web")))
	if answer, text := w.ask(http.MethodGet, "http://a/", nil); text != "starling: the pod's response is missing or invalid" {
		t.Errorf("%s: %s", answer.Status, text)
	}
}
