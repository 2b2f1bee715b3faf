package login

import (
	"bytes"
	"io"
	"net"
	"net/http"
)

// A client begins in HTTP/1.1, whose calls cost less, and sends the preface of HTTP/2 on the same connection when it needs a stream.
// An HTTP server looks for that preface only at the start of a connection.

// prefaceHead is the part of the preface that an HTTP/1.1 server takes for a request (RFC 9113, section 3.4).
const prefaceHead = "PRI * HTTP/2.0\r\n\r\n"

// WithSwitch wraps the handler of a door's connections. The door delivers a connection again when HTTP/2 begins on it.
func WithSwitch(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != "PRI" {
			next.ServeHTTP(w, r)
			return
		}

		raw, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return // it is a request in HTTP/2 with that method
		}
		conn, ok := raw.(*Conn)
		if !ok || conn.switched { // a false preface would be delivered again and again
			raw.Close()
			return
		}

		rest, _ := buffered.Peek(buffered.Reader.Buffered()) // these bytes have arrived
		again := *conn
		again.switched = true
		again.Conn = replayed{conn.Conn, io.MultiReader(bytes.NewReader(append([]byte(prefaceHead), rest...)), conn.Conn)}
		select {
		case conn.door.admitted <- &again:
		case <-conn.door.closed:
			conn.Close()
		}
	})
}

// replayed is a connection whose first bytes have been read before.
type replayed struct {
	net.Conn
	in io.Reader
}

func (c replayed) Read(b []byte) (int, error) { return c.in.Read(b) }

// clientConn is a client's connection. It hides TLS, since an HTTP client would look for its own protocol in a *tls.Conn.
type clientConn struct {
	net.Conn
	canSwitch bool
}

// CanSwitch reports whether the machine accepts the start of HTTP/2 after requests in HTTP/1.1.
func (c clientConn) CanSwitch() bool { return c.canSwitch }
