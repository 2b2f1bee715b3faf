package forward

import (
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// lingerTime is how long a client of HTTP/1 may go on sending a body that the backend no longer wants. If its connection were closed at
// once, it could get a reset in place of the response.
const lingerTime = 500 * time.Millisecond

var errStopped = errors.New("the exchange has ended")

// upload is the body of a request on its way to a backend. Another goroutine than the handler's reads it. All methods but Read accept
// a nil upload, which is a request without a body.
type upload struct {
	w        http.ResponseWriter
	r        *http.Request
	watchdog *watchdog

	reading  sync.Mutex            // held during a read of the client's body
	waiting  atomic.Bool           // for the client's next bytes
	broken   atomic.Pointer[error] // why the client's body could not be read
	complete atomic.Bool           // all of it was read
	stopped  atomic.Bool
}

func newUpload(w http.ResponseWriter, r *http.Request, d *watchdog) *upload {
	// A backend may answer while it reads. The server for HTTP/1 would discard the rest of the body then.
	_ = http.NewResponseController(w).EnableFullDuplex()
	return &upload{w: w, r: r, watchdog: d}
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	u.reading.Lock()
	defer u.reading.Unlock()

	u.waiting.Store(true)
	defer u.waiting.Store(false)
	if u.complete.Load() {
		return 0, io.EOF
	}
	if u.stopped.Load() {
		return 0, errStopped
	}

	u.watchdog.progress() // the backend has taken the previous bytes
	n, err := u.r.Body.Read(p)
	u.watchdog.progress()

	if errors.Is(err, io.EOF) {
		u.complete.Store(true)
	} else if err != nil {
		cause := err
		u.broken.Store(&cause)
	}
	return n, err
}

// Close does nothing. A transport closes the body even if it never read it, and a retry needs it.
func (*upload) Close() error { return nil }

func (u *upload) failed() bool     { return u != nil && u.broken.Load() != nil }
func (u *upload) waits() bool      { return u != nil && u.waiting.Load() }
func (u *upload) unfinished() bool { return u != nil && !u.complete.Load() }

// stop returns when nothing reads the client's body any more. A handler must not return before that.
func (u *upload) stop() {
	if !u.unfinished() {
		return
	}

	u.stopped.Store(true)
	if u.waits() && u.r.ProtoMajor == 1 {
		_ = http.NewResponseController(u.w).SetReadDeadline(time.Now().Add(lingerTime))
	} else if u.waits() {
		u.r.Body.Close()
	}

	u.reading.Lock()
	defer u.reading.Unlock()
}

// SkipBody prepares the response to a request whose body may be left unread, as after a failure of [Client.Send].
func SkipBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		closeAfterResponse(w, r)
	}
}

// closeAfterResponse keeps the server for HTTP/1 from taking the rest of a body for the next request.
func closeAfterResponse(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
}
