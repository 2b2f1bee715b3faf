package login

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// switching returns a connection to a server that can switch protocols.
func switching(t *testing.T) net.Conn {
	door, protocols := NewDoor(DoorConfig{}), new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{Protocols: protocols, Handler: WithSwitch(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))}
	go server.Serve(door)
	t.Cleanup(func() { server.Close() })
	near, far := net.Pipe()
	door.admitted <- &Conn{Conn: far, door: door, ended: func() {}}
	return near
}

func TestAFalsePrefaceEndsTheConnection(t *testing.T) {
	near := switching(t)
	check(t, near.SetDeadline(time.Now().Add(time.Minute)))
	_, err := io.WriteString(near, prefaceHead+"XXXXXX")
	check(t, err)
	_, err = io.ReadAll(near)
	check(t, err)
}

func TestHTTP2CanBeginAfterRequestsInHTTP1(t *testing.T) {
	near := switching(t)
	_, err := io.WriteString(near, "GET / HTTP/1.1\r\nHost: peer\r\n\r\n")
	check(t, err)
	first, err := http.ReadResponse(bufio.NewReader(near), nil)
	check(t, err)
	check(t, first.Body.Close())

	transport := &http.Transport{
		Protocols: new(http.Protocols), DialContext: func(context.Context, string, string) (net.Conn, error) { return near, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://peer/", nil)
	check(t, err)
	second, err := transport.RoundTrip(request)
	check(t, err)
	check(t, second.Body.Close())
	if first.ProtoMajor != 1 || second.ProtoMajor != 2 || second.StatusCode != http.StatusOK {
		t.Errorf("got %s, and then %s %s", first.Proto, second.Proto, second.Status)
	}
}
