package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
)

// Client calls one peer. Call Close to free its connections.
type Client struct {
	apiv1connect.StarlingClient
	http *transports
}

// maxIdle is the number of idle connections that a client keeps for further calls.
const maxIdle = 64

// New returns a client for the peer that listens at socket. It connects at the first call.
func New(socket string) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
		if err != nil {
			return nil, &NoPeerError{Socket: socket, Err: err}
		}
		return conn, nil
	}
	t := &transports{
		calls:   &http.Transport{DialContext: dial, DisableCompression: true, MaxIdleConnsPerHost: maxIdle},
		streams: &http.Transport{DialContext: dial, Protocols: new(http.Protocols)},
	}
	t.opener = t.streams
	t.streams.Protocols.SetUnencryptedHTTP2(true)
	// Messages stay on this machine, so compression would only cost time.
	return &Client{apiv1connect.NewStarlingClient(t, "http://peer", connect.WithAcceptCompression("gzip", nil, nil)), t}
}

// NewRemote returns a client for a peer to which connections are expensive. All calls share one.
func NewRemote(dial func(context.Context) (net.Conn, error)) *Client {
	c := New("")
	one := &sequential{dial: dial, streams: c.http.streams}
	c.http.streams.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return one.connect(ctx) }
	c.http.streams.HTTP2 = &http.HTTP2Config{SendPingTimeout: time.Minute, PingTimeout: time.Minute} // a member ends idle connections
	c.http.calls, c.http.opener = one, one
	return c
}

// Upload makes a call that takes a stream of chunks, with the content of r.
func Upload[T any](ctx context.Context, call func(context.Context) (*connect.ClientStreamForClientSimple[apiv1.Chunk, T], error), r io.Reader) (*T, error) {
	stream, err := call(ctx)
	if err == nil {
		err = apiv1.CopyChunks(stream.Send, r)
	}
	if stream == nil || err != nil && !errors.Is(err, io.EOF) { // after io.EOF, the answer has the error
		return nil, err
	}
	return stream.CloseAndReceive()
}

// RoundTrip sends a plain HTTP request to the peer, such as one for its registry at http://peer/v2/.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) { return c.http.Do(r) }

// OnTerminal tells the peer that a person reads its answers on a terminal, so that they may show a generated password. Call it first.
func (c *Client) OnTerminal() { c.http.onTerminal = true }

// Close closes idle connections.
func (c *Client) Close() {
	c.http.calls.CloseIdleConnections()
	c.http.streams.CloseIdleConnections()
}

// transports uses HTTP/1.1 for calls with one request and one answer, which takes half of the CPU time of HTTP/2.
// Streams need HTTP/2, because both sides send at once.
type transports struct {
	calls interface {
		http.RoundTripper
		CloseIdleConnections()
	}
	streams *http.Transport
	// opener takes the requests for streams, and passes them on.
	opener http.RoundTripper

	onTerminal bool
}

// Do sends a request of package connect.
func (t *transports) Do(r *http.Request) (*http.Response, error) {
	if t.onTerminal {
		r.Header.Set(apiv1.TerminalHeader, "1")
	}
	if strings.HasPrefix(r.Header.Get("Content-Type"), "application/connect+") {
		return t.opener.RoundTrip(cancelable(r))
	}
	return t.calls.RoundTrip(r)
}

// cancelable returns a request whose stream ends with its context. Once the answer has begun, net/http ignores the context
// for as long as it waits for more of the request's body.
func cancelable(r *http.Request) *http.Request {
	if r.Body == nil || r.Body == http.NoBody || r.GetBody != nil { // the body is complete
		return r
	}

	body, request := r.Body, *r
	request.Body = watchedBody{body, context.AfterFunc(r.Context(), func() { body.Close() })}
	return &request
}

// watchedBody is the body of a request that the end of a context closes.
type watchedBody struct {
	io.ReadCloser
	unwatch func() bool
}

// Close implements io.Closer.
func (b watchedBody) Close() error {
	b.unwatch()
	return b.ReadCloser.Close()
}

// metricsLimit bounds how much of a peer's metrics is read, in bytes.
const metricsLimit = 16 << 20

// Metrics returns the peer's metrics in Prometheus' text format.
func (c *Client) Metrics(ctx context.Context) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://peer/metrics", nil)
	if err != nil {
		return "", err
	}
	answer, err := c.http.Do(request)
	if err != nil {
		return "", fmt.Errorf("ask for the metrics: %w", err)
	}
	defer answer.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(answer.Body, metricsLimit))
	if err != nil {
		return "", fmt.Errorf("read the metrics: %w", err)
	}
	if answer.StatusCode == http.StatusForbidden {
		return "", errors.New(string(raw))
	}
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the peer has no metrics: %s: %s", answer.Status, raw)
	}
	return string(raw), nil
}
