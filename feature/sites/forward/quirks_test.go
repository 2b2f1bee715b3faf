package forward

import (
	"io"
	"strings"
	"testing"
)

// A backend that has seen such a login takes all later requests on the connection for the same user's.
func TestLoginOfAConnectionIsNotShared(t *testing.T) {
	for _, login := range []string{"NTLM abc", "Negotiate abc", "negotiate\tabc", "Basic abc\r\nAuthorization: NTLM abc"} {
		backend := newScript(t)
		p := newProxy(t, backendAt(backend), 0)
		client := p.dial(t)
		pod := exchangeOn(client, backend.accept, "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: "+login+"\r\n\r\n", ok)

		client.send(get)
		if next, err := pod.in.ReadString('\n'); err != io.EOF {
			t.Errorf("after %q, the connection carries %q, %v", login, next, err)
		}
		backend.accept().request() // on a new connection
	}
}

func TestLoginOfARequestKeepsItsConnection(t *testing.T) {
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)
	pod := exchangeOn(client, backend.accept, "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer abc\r\n\r\n", ok)
	exchangeOn(client, func() *raw { return pod }, get, ok)
}

func (c *raw) head() (text string) {
	c.t.Helper()
	for !strings.HasSuffix(text, "\r\n\r\n") {
		line, err := c.in.ReadString('\n')
		if err != nil {
			c.t.Fatal(err)
		}
		text += line
	}
	return text
}

func TestWebSocketHeadersKeepTheirSpelling(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	const offer, consent = "Sec-WebSocket-Key: a\r\nSec-WebSocket-Version: 13\r\n", "Sec-WebSocket-Accept: b\r\n"
	backend := newScript(t)
	client := newProxy(t, backendAt(backend), 0).dial(t)

	client.send("GET / HTTP/1.1\r\nHost: a\r\n" + upgrade + offer + "\r\n")
	pod := backend.accept()
	if got := pod.head(); !strings.Contains(got, offer) {
		t.Errorf("the backend got %q", got)
	}

	pod.send("HTTP/1.1 101 Switching Protocols\r\n" + upgrade + consent + "\r\n")
	if got := client.head(); !strings.Contains(got, consent) {
		t.Errorf("the client got %q", got)
	}
}
