package containers

import (
	"context"
	"net"
	"net/http"
	"testing"
)

// Another user can choose the port of a trusted connection, at another loopback address.
func TestTrustIsForOneConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, port, _ := net.SplitHostPort(c.LocalAddr().String())
	for from, want := range map[string]bool{"127.0.0.1:": true, "127.0.0.2:": false} {
		r := &http.Request{Host: "localhost", RemoteAddr: from + port}
		if got := trusted(r.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, l.Addr()))); got != want {
			t.Errorf("%s: got %v", r.RemoteAddr, got)
		}
	}
}

func TestPortIsNotShared(t *testing.T) {
	other, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip(err)
	}
	defer other.Close()
	if _, err := listenLoopback(other.Addr().(*net.TCPAddr).AddrPort().Port()); err == nil {
		t.Error("localhost leads to another program")
	}
}
