package forward

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// stream is the backend's end of an exchange.
type stream interface {
	// flushWith asks for a call before each wait for more of the response. It reports false if the stream can't tell when it waits.
	flushWith(flush func()) (handled bool)
	// end frees the stream. reusable says that the request and the response were complete.
	end(reusable bool)
}

// Response is a response whose header has arrived. A caller may edit the header, and read the body in place of Relay, but must not
// close the body.
type Response struct {
	*http.Response
	exchange *exchange
	stream   stream

	// Relay sets these. Truncated says that the backend broke off the body. Overlong says that it sent more than its Content-Length,
	// which is noticed only if the surplus was read with the body's end.
	Truncated, Overlong bool
}

// Discard drops the rest of the response. The request can then be sent again, if it is [Repeatable].
func (a *Response) Discard() {
	complete := a.Body == http.NoBody
	if s, ok := a.stream.(*stream1); ok && a.ContentLength > 0 && a.ContentLength <= int64(s.conn.in.Buffered()) {
		complete = copyAll(io.Discard, a.Body) == nil // it has arrived, so that saves the connection without a wait
	}
	a.end(complete && a.StatusCode != http.StatusSwitchingProtocols)
}

func (a *Response) end(complete bool) {
	a.stream.end(complete && !a.Close && !a.exchange.upload.unfinished())
	a.exchange.upload.stop()
}

// Relay passes the response to the client as it arrives, and closes it. After an error, the handler must panic with
// http.ErrAbortHandler, so that the client does not take a part for the whole.
func (a *Response) Relay() error {
	w, r := a.exchange.w, a.exchange.r
	if a.StatusCode == http.StatusSwitchingProtocols {
		defer a.end(false)
		return tunnel(w, a.Response, a.stream.(*stream1))
	}

	announced := a.writeHeader(w, r)
	to := &lazyFlusher{w: w, pending: true}
	err := a.copyBody(to)
	a.Truncated = err != nil && !to.failed && r.Context().Err() == nil && !a.exchange.upload.failed()
	if s, ok := a.stream.(*stream1); ok && err == nil && a.ContentLength > 0 && a.Body != http.NoBody {
		a.Overlong = s.conn.in.Buffered() > 0
	}

	if err == nil && len(a.Trailer) > 0 {
		to.flush() // without it, the server would send a length in place of chunks
		for name, values := range a.Trailer {
			if !slices.Contains(announced, name) {
				name = http.TrailerPrefix + name
			}
			w.Header()[name] = values
		}
	}

	if err != nil || (r.ProtoMajor == 1 && a.exchange.upload.unfinished()) {
		to.flush() // so that the client need not wait while the upload ends
	}
	a.end(err == nil)
	if err != nil {
		return fmt.Errorf("pass on the response: %w", err)
	}
	return nil
}

// writeHeader returns the names of the trailers that it has announced.
func (a *Response) writeHeader(w http.ResponseWriter, r *http.Request) (trailers []string) {
	removeHopByHop(a.Header)
	out := w.Header()
	addHeaders(out, a.Header)
	if out["Content-Type"] == nil {
		out["Content-Type"] = nil // or the server guesses one, and a browser may run an uploaded file
	}
	if len(a.Trailer) > 0 {
		trailers = slices.Sorted(maps.Keys(a.Trailer))
		out.Set("Trailer", strings.Join(trailers, ", "))
	}
	if a.exchange.upload.unfinished() {
		closeAfterResponse(w, r)
	}

	w.WriteHeader(a.StatusCode)
	return trailers
}

func (a *Response) copyBody(to *lazyFlusher) error {
	// gRPC needs the header of an empty response to end its stream, so that must not be flushed.
	if a.ContentLength == 0 || a.stream.flushWith(to.flush) {
		return copyAll(to, a.Body)
	}
	return copyAll(to, flushFirst{a.Body, to})
}

func addHeaders(to, from http.Header) {
	for name, values := range from {
		if have := to[name]; have != nil {
			values = slices.Concat(have, values)
		}
		to[name] = values
	}
}

// lazyFlusher writes to a client, and flushes only if there is something new.
type lazyFlusher struct {
	w       http.ResponseWriter
	pending bool
	failed  bool // whether the last write has failed
}

// Write implements io.Writer.
func (f *lazyFlusher) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	f.pending, f.failed = true, err != nil
	return n, err
}

func (f *lazyFlusher) flush() {
	if f.pending {
		f.pending = false
		_ = http.NewResponseController(f.w).Flush() // the next write fails too
	}
}

// flushFirst is a reader that flushes before each read.
type flushFirst struct {
	from io.Reader
	to   *lazyFlusher
}

// Read implements io.Reader.
func (f flushFirst) Read(p []byte) (int, error) {
	f.to.flush()
	return f.from.Read(p)
}
