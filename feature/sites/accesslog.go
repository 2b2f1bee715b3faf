package sites

import (
	"bufio"
	"net"
	"net/http"
	"strings"
	"time"

	"starling.dev/starling/feature/sites/traffic"
)

// maxLogged limits each text of an entry of the access log, in bytes.
const maxLogged = 200

// logged is a response that becomes an entry of the access log.
type logged struct {
	http.ResponseWriter
	entry traffic.Access
	// hijacked receives the connection when the HTTP server gives that up. Optional.
	hijacked func(net.Conn)
}

func newLogged(w http.ResponseWriter, r *http.Request, host string, o origin) *logged {
	// A query often holds a token, and everyone who may read logs would see it.
	path, _, _ := strings.Cut(r.RequestURI, "?")
	method, host, path := clip(r.Method), clip(host), clip(path)

	// The log keeps a copy, and not a long request in memory. One allocation holds all three texts.
	texts := strings.Join([]string{method, host, path}, "")
	method, texts = texts[:len(method)], texts[len(method):]
	host, path = texts[:len(host)], texts[len(host):]

	entry := traffic.Access{At: time.Now(), Client: o.client, Method: method, Host: host, Path: path}
	return &logged{ResponseWriter: w, entry: entry}
}

func clip(text string) string { return text[:min(len(text), maxLogged)] }

// end returns the entry of a response that has ended.
func (l *logged) end() traffic.Access {
	now := time.Now()
	l.entry.At, l.entry.Took = now, now.Sub(l.entry.At)
	return l.entry
}

// WriteHeader implements http.ResponseWriter.
func (l *logged) WriteHeader(status int) {
	l.entry.Status = status
	l.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (l *logged) Write(p []byte) (int, error) {
	if l.entry.Status == 0 {
		l.entry.Status = http.StatusOK
	}
	n, err := l.ResponseWriter.Write(p)
	l.entry.Bytes += int64(n)
	return n, err
}

// Hijack implements http.Hijacker.
func (l *logged) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	l.entry.Status = http.StatusSwitchingProtocols
	conn, buffered, err := http.NewResponseController(l.ResponseWriter).Hijack()
	if err == nil && l.hijacked != nil {
		l.hijacked(conn)
	}
	return conn, buffered, err
}

// Unwrap gives http.ResponseController access to the other methods of the writer.
func (l *logged) Unwrap() http.ResponseWriter { return l.ResponseWriter }
